//! `include_dir!` does not tell cargo about the directory that it embeds, so a new console file would go unnoticed.

fn main() {
    println!("cargo::rerun-if-changed=../console");
}
