// pgx prepares and caches every statement, uses binary values, and pipelines batches.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func all(connection *pgx.Conn, sql string, arguments ...any) []map[string]any {
	return must(pgx.CollectRows(must(connection.Query(ctx, sql, arguments...)), pgx.RowToMap))
}

func bindEveryType(connection *pgx.Conn) {
	described := must(connection.Prepare(ctx, "by key", "SELECT * FROM every_type WHERE id = $1"))
	fmt.Println("parameters:", described.ParamOIDs)
	fmt.Println("nulls:", all(connection, "by key", 2))
	row := all(connection, "by key", 1)[0]
	for _, field := range described.Fields {
		value := row[field.Name]
		fmt.Printf("value %s: %d %T %v\n", field.Name, field.DataTypeOID, value, value)
		if field.Name != "attributes" && field.Name != "address" { // JSON has no equality.
			fmt.Printf("bound %s: %v\n", field.Name, all(connection, "SELECT id FROM every_type WHERE "+field.Name+" = $1", value))
		}
	}
}

func batch(connection *pgx.Conn) {
	queries := &pgx.Batch{}
	queries.Queue("SELECT status FROM orders WHERE id = $1", 3)
	queries.Queue("SELECT max(status) FROM orders WHERE total > $1", 10)
	queries.Queue("SELECT status FROM orders WHERE id = ANY($1)", []int64{4, 99})
	results := connection.SendBatch(ctx, queries)
	for range queries.Len() {
		fmt.Println("batch:", must(pgx.CollectRows(must(results.Query()), pgx.RowTo[string])))
	}
	must(0, results.Close())
}

func cancel(connection *pgx.Conn) {
	ended := make(chan bool)
	go func() { // A request that arrives before the query has no effect, so it is repeated.
		for {
			select {
			case <-ended:
				return
			case <-time.After(200 * time.Millisecond):
				must(0, connection.PgConn().CancelRequest(ctx))
			}
		}
	}()
	_, err := connection.Exec(ctx, os.Getenv("SLOW_QUERY"))
	ended <- true
	var refused *pgconn.PgError
	fmt.Println("cancelled:", errors.As(err, &refused) && refused.Code == "57014")
	fmt.Println("afterwards:", all(connection, "SELECT max(id) FROM orders"))
}

func main() {
	connection := must(pgx.Connect(ctx, ""))
	must(0, connection.Ping(ctx))
	fmt.Println("tables:", all(connection, "SELECT tablename FROM pg_catalog.pg_tables WHERE schemaname = $1 ORDER BY 1", "shop"))
	fmt.Println("columns:", all(connection, `SELECT attname, atttypid, format_type(atttypid, atttypmod) FROM pg_attribute
		WHERE attrelid = $1::text::regclass AND attnum > 0 ORDER BY attnum`, "orders"))
	bindEveryType(connection)
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol} {
		fmt.Println("mode:", all(connection, "SELECT id FROM orders WHERE status = $1 AND id > $2 ORDER BY id", mode, "paid", 1))
	}
	batch(connection)
	fmt.Println("paged:", all(connection, "SELECT n FROM events ORDER BY n LIMIT $1 OFFSET $2", 2, 1000))
	cancel(connection)
}
