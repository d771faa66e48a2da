//! Sends a SUBSCRIBE, and waits for its SUBACK.

use std::num::NonZeroU32;

use bridge_core::{ReasonCode, Subscription};
use tracing::info;

use crate::connection::SubscribeError;
use crate::receive::ReaderShared;
use crate::receive::values::fetched::LIVE_IDENTIFIER;
use crate::receive::values::state::ReplayPlan;

/// Like [`subscribe`], but an overlapping subscription gets a SUBSCRIBE of its own, because a packet
/// has only one identifier.
pub(in crate::receive) async fn subscribe_each(
    shared: &ReaderShared,
    request: &[Subscription],
    plan: &ReplayPlan,
) -> Result<Vec<ReasonCode>, SubscribeError> {
    let is_plain = |asked: &Subscription| shared.overlaps().rank(asked).is_none();
    let packets: Vec<_> = request
        .chunk_by(|a, b| is_plain(a) && is_plain(b))
        .collect();
    let mut all = Vec::new();
    for packet in packets {
        let identifier = packet
            .first()
            .and_then(|asked| shared.overlaps().identifier(asked));
        let live = shared.retained.lock().can_fetch.then_some(LIVE_IDENTIFIER);
        let codes = subscribe(shared, packet, plan, identifier.or(live)).await?;
        for (asked, code) in packet.iter().zip(&codes) {
            shared
                .overlaps()
                .answered(asked, identifier, !code.is_refusal());
        }
        shared
            .writer
            .retained_echoes()
            .subscribed(shared.clock.monotonic());
        all.extend(codes);
    }
    Ok(all)
}

/// Sends one SUBSCRIBE and returns the codes of its SUBACK.
pub(in crate::receive) async fn subscribe(
    shared: &ReaderShared,
    request: &[Subscription],
    plan: &ReplayPlan,
    identifier: Option<NonZeroU32>,
) -> Result<Vec<ReasonCode>, SubscribeError> {
    let line = &shared.acks.line;
    // AWS IoT Core does not answer a request for a QoS that it does not support.
    let highest = shared.config.limits.highest_qos();
    let mut request = request.to_vec();
    for subscription in &mut request {
        subscription.qos = subscription.qos.min(highest);
    }
    line.limiter.request_turn().await;
    let exchange = async {
        let answer = line
            .subscribe(&request, plan.begin(shared, &request), identifier)
            .ok_or(SubscribeError::Ended)?;
        line.granted(answer, shared.config.answer_timeout).await
    };
    let answer = shared.writer.while_paused(exchange).await?.answer;
    if let Some(reason_string) = answer.reason_string {
        info!(
            event = "subscriptions_answered",
            session = %shared.config.name,
            reason_string,
            "the broker answered a subscription with a text"
        );
    }
    let mut codes = answer.codes;
    // If the SUBACK has too few codes, the rest counts as refused.
    codes.resize(request.len(), ReasonCode::new(0x80));
    Ok(codes)
}
