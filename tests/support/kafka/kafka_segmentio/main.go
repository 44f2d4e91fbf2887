// The scenarios of kafka_programs.py with kafka-go, which has neither idempotent nor transactional producers.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
)

var ctx, brokers, topic = context.Background(), strings.Split(os.Args[1], ","), os.Args[2]

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func write() {
	writer := kafka.Writer{Addr: kafka.TCP(brokers...), Topic: topic, RequiredAcks: kafka.RequireAll, BatchSize: 1}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); fmt.Println("ok") {
		for _, word := range strings.Fields(lines.Text()) {
			check(writer.WriteMessages(ctx, kafka.Message{Value: []byte(word)}))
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
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, Topic: topic, GroupID: os.Args[4], MaxWait: time.Second})
	var record kafka.Message
	for range count {
		record, err = reader.FetchMessage(ctx)
		check(err)
		fmt.Println(string(record.Value))
	}
	check(reader.CommitMessages(ctx, record))
	check(reader.Close())
}
