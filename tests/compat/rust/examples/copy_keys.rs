//! copy_keys BOOTSTRAP SOURCE:ROWS:TARGET...: like tests/process/core/pyfluss_copy_keys.py.

use std::time::Duration;

use fluss::client::{EARLIEST_OFFSET, FlussConnection, FlussTable};
use fluss::config::Config;
use fluss::metadata::TablePath;

type Outcome<T> = Result<T, Box<dyn std::error::Error>>;

async fn copy(source: &FlussTable<'_>, rows: usize, target: &FlussTable<'_>) -> Outcome<usize> {
    let scanner = source.new_scan().create_log_scanner()?;
    scanner.subscribe(0, EARLIEST_OFFSET).await?;
    let mut writes = Vec::new();
    let mut found = 0;
    while writes.len() < rows {
        let records = scanner.poll(Duration::from_millis(100)).await?;
        for record in records.into_records_by_buckets().into_values().flatten() {
            if target.has_primary_key() {
                let stored = target.new_lookup()?.create_lookuper()?.lookup(record.row()).await?;
                found += usize::from(stored.get_single_row()?.is_some());
                writes.push(target.new_upsert()?.create_writer()?.upsert(record.row())?);
            } else {
                writes.push(target.new_append()?.create_writer()?.append(record.row())?);
            }
        }
    }
    for write in writes {
        write.await?;
    }
    Ok(found)
}

#[tokio::main]
async fn main() -> Outcome<()> {
    let bootstrap_servers = std::env::args().nth(1).ok_or("usage: copy_keys BOOTSTRAP SOURCE:ROWS:TARGET...")?;
    let config = Config { bootstrap_servers, lookup_batch_timeout_ms: 1, ..Config::default() };
    let connection = FlussConnection::new(config).await?;
    for job in std::env::args().skip(2) {
        let words: Vec<&str> = job.split(':').collect();
        let source = connection.get_table(&TablePath::new("fluss", words[0])).await?;
        let target = connection.get_table(&TablePath::new("fluss", words[2])).await?;
        println!("{}", copy(&source, words[1].parse()?, &target).await?);
    }
    Ok(())
}
