//! Joins the Rust blocks of the chapters "Write a transport" and "Write a step", as a reader would.

use std::{env, fs, io, path::PathBuf};

fn main() -> io::Result<()> {
    for name in ["write-a-transport", "write-a-step"] {
        let path = format!("../../../docs/dev/{name}.md");
        println!("cargo::rerun-if-changed={path}");
        let chapter = fs::read_to_string(path)?;
        let blocks = chapter.split("```").skip(1).step_by(2);
        let code: String = blocks
            .filter_map(|block| block.strip_prefix("rust"))
            .collect();
        let folder = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default());
        fs::write(folder.join(format!("{name}.rs")), code)?;
    }
    Ok(())
}
