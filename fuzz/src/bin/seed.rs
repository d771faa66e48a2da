//! Writes the corpora with which fuzzing begins: the segments of a real journal, and what brokers say
//! that are in order.

use std::{fs, io, path::Path};

fn main() -> io::Result<()> {
    let samples = fs::read_dir("../config")?.filter_map(|entry| {
        let path = entry.ok()?.path();
        path.extension().is_some_and(|kind| kind == "yaml").then(|| fs::read(path).ok())?
    });
    write("config", samples)?;
    write("open_journal", bridge_queue::hostile::seeds())?;
    let expressions = include_str!("../../../crates/plugins/steps/tests/steps/expressions.txt").lines();
    let payloads = [r#"{"a":[1,2.5,{"b":null}],"b":"x y"}"#, "[3,1e3,\"2\"]", "a,b", "70000"];
    let steps = expressions.flat_map(|jq| payloads.map(|payload| format!("{jq}\n{payload}")));
    write("steps", steps)?;
    write("mqtt", bridge_mqtt::hostile::SEEDS)
}

fn write(target: &str, seeds: impl IntoIterator<Item = impl AsRef<[u8]>>) -> io::Result<()> {
    let folder = Path::new("corpus").join(target);
    fs::create_dir_all(&folder)?;
    for (number, seed) in seeds.into_iter().enumerate() {
        fs::write(folder.join(format!("real-{number}")), seed)?;
    }
    Ok(())
}
