//! evolve BOOTSTRAP: like schema_evolution/evolve.py.

use std::collections::HashMap;
use std::time::Duration;

use arrow::array::RecordBatch;
use arrow::util::display::{ArrayFormatter, FormatOptions};
use fluss::client::{EARLIEST_OFFSET, FlussConnection, FlussTable};
use fluss::config::Config;
use fluss::metadata::{DataType, TableBucket, TablePath};
use fluss::row::{Datum, GenericRow, InternalRow};

#[allow(dead_code)]
#[path = "../src/render.rs"]
mod render;

type Outcome<T> = Result<T, Box<dyn std::error::Error>>;
type Handles = HashMap<String, FlussTable<'static>>;

const POLL: Duration = Duration::from_millis(100);

fn types(table: &FlussTable, names: &[&str]) -> Vec<DataType> {
    let all = table.get_table_info().get_schema().columns();
    let named = names.iter().filter_map(|name| all.iter().find(|column| column.name() == *name));
    let chosen: Vec<_> = if names.is_empty() { all.iter().collect() } else { named.collect() };
    chosen.iter().map(|column| column.data_type().clone()).collect()
}

fn row_text<R: InternalRow>(row: &R, types: &[DataType]) -> Outcome<String> {
    let cells: Vec<_> = types.iter().enumerate().map(|(i, t)| render::value(row, i, t)).collect::<Result<_, _>>()?;
    Ok(cells.join(",").replace('"', "").replace("0x", ""))
}

fn batch_text(batch: &RecordBatch) -> Outcome<Vec<String>> {
    let options = FormatOptions::default().with_null("null");
    let cells: Vec<_> =
        batch.columns().iter().map(|column| ArrayFormatter::try_new(column, &options)).collect::<Result<_, _>>()?;
    let line = |row| cells.iter().map(|column| column.value(row).to_string()).collect::<Vec<_>>().join(",");
    Ok((0..batch.num_rows()).map(line).collect())
}

async fn read(table: &FlussTable<'_>, command: &str, count: usize, columns: &[&str]) -> Outcome<String> {
    let scan = if columns.is_empty() { table.new_scan() } else { table.new_scan().project_by_name(columns)? };
    let mut rows = Vec::new();
    if command == "limit" {
        let bucket = TableBucket::new(table.get_table_info().get_table_id(), 0);
        for part in scan.limit(count as i32)?.create_bucket_batch_scanner(bucket)?.collect_all_batches().await? {
            rows.extend(batch_text(&part.into_batch())?);
        }
    } else if command == "batches" {
        let scanner = scan.create_record_batch_log_scanner()?;
        scanner.subscribe(0, EARLIEST_OFFSET).await?;
        while rows.len() < count {
            for part in scanner.poll(POLL).await? {
                rows.extend(batch_text(&part.into_batch())?);
            }
        }
    } else {
        let scanner = scan.create_log_scanner()?;
        scanner.subscribe(0, EARLIEST_OFFSET).await?;
        while rows.len() < count {
            for record in scanner.poll(POLL).await?.into_records_by_buckets().into_values().flatten() {
                rows.push(row_text(record.row(), &types(table, columns))?);
            }
        }
    }
    rows.truncate(count);
    Ok(rows.join(";"))
}

async fn write(table: &FlussTable<'_>, words: &[&str]) -> Outcome<String> {
    let mut values = Vec::new();
    for (word, data_type) in words.iter().zip(types(table, &[])) {
        let wide = matches!(data_type, DataType::BigInt(_));
        values.push(if wide { Datum::from(word.parse::<i64>()?) } else { Datum::from(word.parse::<i32>()?) });
    }
    let row = GenericRow::from_data(values);
    if table.has_primary_key() {
        table.new_upsert()?.create_writer()?.upsert(&row)?.await?;
    } else {
        table.new_append()?.create_writer()?.append(&row)?.await?;
    }
    Ok("ok".into())
}

async fn run(bootstrap: &str, handles: &mut Handles, words: &[&str]) -> Outcome<String> {
    match words {
        ["open", name, table] => {
            let config = Config { bootstrap_servers: bootstrap.into(), ..Config::default() };
            let connection: &'static FlussConnection = Box::leak(Box::new(FlussConnection::new(config).await?));
            handles.insert(name.to_string(), connection.get_table(&TablePath::new("fluss", *table)).await?);
            Ok("ok".into())
        }
        ["write", name, values @ ..] => write(&handles[*name], values).await,
        ["lookup", name, key] => {
            let table = &handles[*name];
            let key = GenericRow::from_data(vec![Datum::from(key.parse::<i32>()?)]);
            let found = table.new_lookup()?.create_lookuper()?.lookup(&key).await?;
            row_text(&found.get_single_row()?.ok_or("not found")?, &types(table, &[]))
        }
        [command, name, count, columns @ ..] => read(&handles[*name], command, count.parse()?, columns).await,
        _ => Err("unknown command".into()),
    }
}

#[tokio::main]
async fn main() -> Outcome<()> {
    let bootstrap = std::env::args().nth(1).ok_or("usage: evolve BOOTSTRAP")?;
    let mut handles = Handles::new();
    for line in std::io::stdin().lines() {
        let line = line?;
        let words: Vec<&str> = line.split_whitespace().collect();
        match tokio::time::timeout(Duration::from_secs(20), run(&bootstrap, &mut handles, &words)).await {
            Ok(Ok(result)) => println!("{result}"),
            Ok(Err(error)) => println!("error {}", error.to_string().replace('\n', " ")),
            Err(_) => println!("error timed out"),
        }
    }
    Ok(())
}
