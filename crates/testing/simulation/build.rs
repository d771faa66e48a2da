//! Exports the `getrandom` function of the program, because the crate `getrandom` looks it up by
//! name at run time.
fn main() {
    // Otherwise each change of a scenario would compile the crate again.
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-link-arg-bins=-Wl,--export-dynamic-symbol=getrandom");
}
