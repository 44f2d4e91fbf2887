// Usage: kafka_franz ADDRESS TOPIC. Writes the numbers below 100 with franz-go's idempotent producer. Two group members
// then read half of them each, one after the other, and print them.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func write(ctx context.Context, address, topic string, count int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic(topic))
	check(err)
	defer client.Close()
	var records []*kgo.Record
	for number := 0; number < count; number++ {
		records = append(records, kgo.KeyStringRecord(strconv.Itoa(number), strconv.Itoa(number)))
	}
	check(client.ProduceSync(ctx, records...).FirstErr())
}

func read(ctx context.Context, address, topic string, count int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(topic), kgo.DisableAutoCommit())
	check(err)
	defer client.Close()
	for count > 0 {
		fetches := client.PollRecords(ctx, count)
		check(fetches.Err())
		records := fetches.Records()
		for _, record := range records {
			fmt.Println(string(record.Value))
		}
		check(client.CommitRecords(ctx, records...))
		count -= len(records)
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	write(ctx, os.Args[1], os.Args[2], 100)
	read(ctx, os.Args[1], os.Args[2], 50)
	read(ctx, os.Args[1], os.Args[2], 50)
}
