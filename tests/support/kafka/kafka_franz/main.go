// The scenarios of kafka_programs.py with franz-go.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

var ctx, brokers, topic = context.Background(), kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), os.Args[2]

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func write() {
	client, err := kgo.NewClient(brokers, kgo.DefaultProduceTopic(topic))
	check(err)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); fmt.Println("ok") {
		for _, word := range strings.Fields(lines.Text()) {
			check(client.ProduceSync(ctx, kgo.StringRecord(word)).FirstErr())
		}
	}
}

func take(poll func(context.Context, int) kgo.Fetches, count int) (records []*kgo.Record) {
	for len(records) < count {
		fetches := poll(ctx, count-len(records))
		check(fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}

func read(options []kgo.Opt, count int) {
	client, err := kgo.NewClient(append(options, kgo.DisableAutoCommit())...)
	check(err)
	defer client.Close()
	records := take(client.PollRecords, count)
	for _, record := range records {
		fmt.Println(string(record.Value))
	}
	check(client.CommitRecords(ctx, records...))
}

func copyTo(options []kgo.Opt, count int, target string) {
	session, err := kgo.NewGroupTransactSession(append(options, kgo.DefaultProduceTopic(target))...)
	check(err)
	defer session.Close()
	for _, prefix := range []string{"aborted-", ""} {
		records := take(session.PollRecords, count)
		check(session.Begin())
		for _, record := range records {
			check(session.ProduceSync(ctx, kgo.StringRecord(prefix+string(record.Value))).FirstErr())
		}
		committed, err := session.End(ctx, prefix == "")
		check(err)
		if committed != (prefix == "") {
			log.Fatal("the transaction has the wrong outcome")
		}
	}
}

func main() {
	if len(os.Args) == 3 {
		write()
		return
	}
	count, err := strconv.Atoi(os.Args[5])
	check(err)
	options := []kgo.Opt{brokers, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(os.Args[4]), kgo.FetchIsolationLevel(kgo.ReadCommitted())}
	if os.Getenv("GROUP_PROTOCOL") == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	if os.Args[3] == "read" {
		read(options, count)
	} else {
		copyTo(append(options, kgo.TransactionalID(os.Args[4])), count, os.Args[6])
	}
}
