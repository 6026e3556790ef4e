//! Measures how fast schism reads histories that other programs wrote. Run it with `cargo bench -p schism-history --bench
//! foreign`. By default, it reads a generated history of about 20 MB. With `SCHISM_BENCH_EDN=FILE`, it reads FILE instead.
#![allow(
    missing_docs,
    reason = "criterion's macros make undocumented functions"
)]

use std::fmt::Write;

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use schism_history::foreign::{self, Assumptions, Format, Reader};

const OPS: u32 = 100_000;

/// Returns a history in EDN, with reads, writes and compare-and-sets of many keys. Fifty processes make the calls, one after the
/// other.
fn edn() -> String {
    let mut text = String::new();
    for i in 0..OPS {
        let (process, key) = (i % 50, i % 97);
        let (f, asked, got) = match i % 3 {
            0 => ("read", "nil".to_owned(), i.to_string()),
            1 => ("write", i.to_string(), i.to_string()),
            _ => (
                "cas",
                format!("[{i} {}]", i + 1),
                format!("[{i} {}]", i + 1),
            ),
        };
        for (at, kind, value) in [(0, "invoke", asked), (1, "ok", got)] {
            let index = 2 * i + at;
            writeln!(
                text,
                "{{:index {index}, :type :{kind}, :process {process}, :f :{f}, :value [{key} {value}], :time {}}}",
                u64::from(index) * 1000
            )
            .expect("writing to a String cannot fail");
        }
    }
    text
}

fn bench(c: &mut Criterion) {
    let text = match std::env::var_os("SCHISM_BENCH_EDN") {
        Some(path) => std::fs::read(path).expect("SCHISM_BENCH_EDN must name a readable file"),
        None => edn().into_bytes(),
    };
    let ops = || Reader::new(Format::Edn, &text[..]);
    let mut group = c.benchmark_group("edn");
    group.sample_size(10);
    group.throughput(Throughput::Bytes(text.len() as u64));
    group.bench_function("ops", |b| b.iter(|| ops().filter(Result::is_ok).count()));
    let told = Assumptions::of(Format::Edn);
    if foreign::read_registers(ops(), &told).is_ok() {
        group.bench_function("registers", |b| {
            b.iter(|| foreign::read_registers(ops(), &told));
        });
    }
    if foreign::read_transactions(ops()).is_ok() {
        group.bench_function("transactions", |b| {
            b.iter(|| foreign::read_transactions(ops()));
        });
    }
    group.finish();
}

criterion_group!(benches, bench);
criterion_main!(benches);
