//! A real session under guard, with a broker that says what the fuzzer thinks of: no panic, no
//! memory out of proportion, and the session comes back.

#![no_main]

#[path = "../../crates/transport/tests/sessions/hostile/conversation.rs"]
mod conversation;

use std::sync::Arc;

use bridge_core::SystemClock;
use tokio::runtime::Builder;

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    // One for each input: with it ends every task of the session.
    let runtime = Builder::new_current_thread().enable_all().build();
    let clock = Arc::new(SystemClock::new());
    runtime
        .expect("a runtime")
        .block_on(conversation::converse(input, clock));
});
