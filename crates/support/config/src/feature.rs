//! Settings that need a cargo feature.

/// The remedy for a setting that needs a cargo feature which this program was built without.
pub fn feature_remedy(feature: &str) -> String {
    format!(
        "use the image or a package, or add `--features {feature}` to `cargo install --path crates/bridge`"
    )
}
