//! An ActiveMQ Classic with its MQTT connector.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use tempfile::TempDir;
use tokio::process::Command;

use crate::port::PortLease;
use crate::program::{Server, provided};

/// Debian's package lacks these libraries, which the connector needs. They are in `libmqtt-client-java`.
const LIBRARIES: [&str; 3] = ["mqtt-client", "hawtdispatch", "hawtdispatch-transport"];
const LOG_SETTINGS: &str = "log4j.rootLogger=INFO, out\n\
    log4j.appender.out=org.apache.log4j.ConsoleAppender\n\
    log4j.appender.out.layout=org.apache.log4j.SimpleLayout\n";

/// A running ActiveMQ from Debian, which supports MQTT 3.1.1. It is killed on drop.
#[derive(Debug)]
pub struct ActiveMq {
    mqtt: PortLease,
    server: Server,
    _folder: TempDir,
}

impl ActiveMq {
    /// Starts a broker that permits only the topics below `permitted`. It has no rules that deny.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn permitting(permitted: &str) -> Self {
        let mqtt = PortLease::take();
        let folder = TempDir::with_prefix("bridge-activemq-").expect("a temporary folder");
        let rights = r#"read="anonymous" write="anonymous" admin="anonymous""#;
        let config = format!(
            r#"<beans xmlns="http://www.springframework.org/schema/beans"
  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://www.springframework.org/schema/beans http://www.springframework.org/schema/beans/spring-beans-2.0.xsd
    http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
  <broker xmlns="http://activemq.apache.org/schema/core" useJmx="false" dataDirectory="data">
    <plugins>
      <simpleAuthenticationPlugin anonymousAccessAllowed="true"/>
      <authorizationPlugin><map><authorizationMap><authorizationEntries>
        <authorizationEntry topic="{permitted}.>" {rights}/>
        <authorizationEntry topic="ActiveMQ.Advisory.>" {rights}/>
      </authorizationEntries></authorizationMap></map></authorizationPlugin>
    </plugins>
    <transportConnectors><transportConnector uri="mqtt://127.0.0.1:{}"/></transportConnectors>
  </broker>
</beans>"#,
            mqtt.port()
        );
        for (name, text) in [
            ("activemq.xml", &*config),
            ("log4j.properties", LOG_SETTINGS),
        ] {
            fs::write(folder.path().join(name), text).expect("the config is writable");
        }
        let libraries = folder.path().join("lib");
        fs::create_dir(&libraries).expect("the folder is writable");
        for file in LIBRARIES.map(|name| format!("{name}.jar")) {
            let installed = Path::new("/usr/share/java").join(&file);
            symlink(installed, libraries.join(file)).expect("the folder is writable");
        }
        let mut command = Command::new(provided("/usr/bin/java".into(), "ActiveMQ"));
        command
            // Without the optimising compiler, it starts faster beside other tests.
            .args(["-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Xmx512m"])
            .args(["-Dactivemq.home=/usr/share/activemq", "-Dactivemq.base=."])
            .arg("-Dlog4j.configuration=file:log4j.properties")
            .args([
                "-jar",
                "/usr/share/activemq/bin/activemq.jar",
                "start",
                "xbean:file:activemq.xml",
            ])
            .current_dir(folder.path());
        let mut server = Server::start(&mut command, &folder.path().join("out"));
        server.until_logged(") started").await;
        Self {
            mqtt,
            server,
            _folder: folder,
        }
    }

    /// The MQTT port.
    pub const fn port(&self) -> u16 {
        self.mqtt.port()
    }

    /// The version, for example `5.17.2`.
    pub fn version(&self) -> String {
        self.server.log_word_after("Apache ActiveMQ ")
    }
}
