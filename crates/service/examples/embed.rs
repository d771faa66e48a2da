//! Runs the bridge of `bridge.yaml` inside another program, until Ctrl-C.

use bridge_service::{Environment, Service};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let environment = Environment::default();
    let (config, warnings) = environment.registry.load("bridge.yaml".as_ref())?;
    for warning in warnings {
        eprintln!("{warning}");
    }
    let service = Service::start(config, environment).await?;
    let observer = service.observer();
    let stopped = service.run_until(tokio::signal::ctrl_c()).await?;
    for binding in observer.snapshot().bindings {
        println!("{}: {:?}", binding.key, binding.state);
    }
    println!("{} messages wait for the next start", stopped.queued);
    Ok(())
}
