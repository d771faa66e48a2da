//! The test of a password that changes while the bridge runs.

use std::fs;

use super::destination::numbers;
use super::{ConformanceSetup, TIMEOUT, judge};
use crate::systems::SystemWithLogin;
use crate::{CutMode, wait_for};

/// How many messages are sent at a time. A new connection may repeat them.
const ROUND: u64 = 10;

struct Traffic {
    site: ConformanceSetup,
    sent: u64,
}

impl Traffic {
    async fn send(&mut self) {
        self.site
            .publish(numbers(self.sent..self.sent + ROUND))
            .await;
        self.sent += ROUND;
        let sent = self.sent;
        let ledger = self.site.until(|it| it.delivered + it.dead_letters == sent);
        assert_eq!(ledger.await.dead_letters, 0);
    }

    /// Some protocols log in only with a message.
    async fn send_until_condition(&mut self, is_shown: bool) {
        wait_for(
            &format!("the condition is {is_shown}"),
            TIMEOUT,
            async || {
                self.send().await;
                let conditions = self.site.api("GET", "conditions").await.to_string();
                (conditions.contains("credentials_not_renewed") == is_shown).then_some(())
            },
        )
        .await;
    }
}

/// The bridge gets a new password before the server knows it, and then one after. No message is lost.
pub async fn a_password_is_rotated_in_the_wrong_order_and_in_the_right_one<S: SystemWithLogin>(
    program: &str,
) {
    let (mut system, folder) = (S::start().await, tempfile::tempdir().unwrap());
    let file = folder.path().join("password");
    let write = |password: &str| {
        fs::write(file.with_extension("new"), password).unwrap();
        fs::rename(file.with_extension("new"), &file).unwrap();
    };
    write("first-password");
    system.set_password("first-password").await;
    let session = system.rotating_login(&file.display().to_string());
    let site = ConformanceSetup::sending(program, &session, S::BINDING).await;
    let mut traffic = Traffic { site, sent: 0 };
    traffic.send().await;

    // The file is first. The old password also opens a new connection.
    write("second-password");
    traffic.send_until_condition(true).await;
    system.destination().1.cut(CutMode::Reset);
    traffic.send().await;
    system.set_password("second-password").await;
    traffic.send_until_condition(false).await;

    // The server is first.
    system.set_password("third-password").await;
    write("third-password");
    system.destination().1.cut(CutMode::Reset);
    traffic.send().await;
    traffic.send_until_condition(false).await;
    judge(&system.arrivals().await, traffic.sent, 4 * ROUND);
    let log = traffic.site.bridge.output();
    assert!(!log.contains("first-password") && !log.contains("second-password"));
}
