//! print_rows BOOTSTRAP TABLE COUNT SINCE_MS [COLUMN...]: like remote_log/print_rows.py.

use std::io::{BufWriter, Write};
use std::time::Duration;

use arrow::util::display::{ArrayFormatter, FormatOptions};
use fluss::client::FlussConnection;
use fluss::config::Config;
use fluss::metadata::TablePath;
use fluss::rpc::message::OffsetSpec;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [bootstrap, name, count, since, columns @ ..] = arguments.as_slice() else {
        return Err("usage: print_rows BOOTSTRAP TABLE COUNT SINCE_MS [COLUMN...]".into());
    };
    let connection = FlussConnection::new(Config { bootstrap_servers: bootstrap.clone(), ..Config::default() }).await?;
    let path = TablePath::new("fluss", name.as_str());
    let table = connection.get_table(&path).await?;
    let columns: Vec<&str> = columns.iter().map(String::as_str).collect();
    let scan = if columns.is_empty() { table.new_scan() } else { table.new_scan().project_by_name(&columns)? };
    let scanner = scan.create_record_batch_log_scanner()?;
    let start = match since.parse()? {
        0 => OffsetSpec::Earliest,
        time => OffsetSpec::Timestamp(time),
    };
    scanner.subscribe(0, connection.get_admin()?.list_offsets(&path, &[0], start).await?[&0]).await?;

    let mut out = BufWriter::new(std::io::stdout());
    let options = FormatOptions::default().with_null("null");
    let mut remaining: usize = count.parse()?;
    while remaining > 0 {
        for part in scanner.poll(Duration::from_millis(200)).await? {
            let batch = part.into_batch();
            let cells: Vec<_> =
                batch.columns().iter().map(|column| ArrayFormatter::try_new(column, &options)).collect::<Result<_, _>>()?;
            for row in 0..batch.num_rows() {
                let line: Vec<String> = cells.iter().map(|column| column.value(row).to_string()).collect();
                writeln!(out, "{}", line.join(","))?;
            }
            remaining = remaining.saturating_sub(batch.num_rows());
        }
    }
    Ok(out.flush()?)
}
