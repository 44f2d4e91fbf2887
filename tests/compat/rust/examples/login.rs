//! login BOOTSTRAP TABLE [USER PASSWORD]: like python/login.py.

use std::time::Duration;

use fluss::client::FlussConnection;
use fluss::config::Config;
use fluss::metadata::TablePath;
use fluss::row::GenericRow;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [bootstrap, name, login @ ..] = arguments.as_slice() else {
        return Err("usage: login BOOTSTRAP TABLE [USER PASSWORD]".into());
    };
    let mut config = Config { bootstrap_servers: bootstrap.clone(), ..Config::default() };
    if let [user, password] = login {
        config.security_protocol = "sasl".into();
        config.security_sasl_username = user.clone();
        config.security_sasl_password = password.clone();
    }
    let connection = FlussConnection::new(config).await?;
    let table = connection.get_table(&TablePath::new("fluss", name.as_str())).await?;

    let mut row = GenericRow::new(2);
    row.set_field(0, 1);
    row.set_field(1, "one");
    let writer = table.new_append()?.create_writer()?;
    writer.append(&row)?;
    writer.flush().await?;

    let scanner = table.new_scan().create_record_batch_log_scanner()?;
    scanner.subscribe(0, 0).await?;
    while scanner.poll(Duration::from_millis(200)).await?.is_empty() {}
    println!("wrote and read");
    Ok(())
}
