// The scenarios of kafka_programs.py with Sarama.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/IBM/sarama"
)

var brokers, topic = strings.Split(os.Args[1], ","), os.Args[2]

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func newConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	return config
}

func send(producer sarama.SyncProducer, topic, value string) {
	_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)})
	check(err)
}

func write() {
	producer, err := sarama.NewSyncProducer(brokers, newConfig())
	check(err)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); fmt.Println("ok") {
		for _, word := range strings.Fields(lines.Text()) {
			send(producer, topic, word)
		}
	}
}

// A member takes `count` records, and then prints them, or copies them if it has a producer.
type member struct {
	group, target string
	count         int
	producer      sarama.SyncProducer
	done          bool
}

func (*member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (m *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	var records []*sarama.ConsumerMessage
	for record := range claim.Messages() {
		if records = append(records, record); len(records) == m.count {
			m.finish(session, records)
			break
		}
	}
	return nil
}

func (m *member) finish(session sarama.ConsumerGroupSession, records []*sarama.ConsumerMessage) {
	m.done = true
	last := records[len(records)-1]
	if m.producer == nil {
		for _, record := range records {
			fmt.Println(string(record.Value))
		}
		session.MarkMessage(last, "")
		session.Commit()
		return
	}
	transact := func(prefix string, end func() error) {
		check(m.producer.BeginTxn())
		for _, record := range records {
			send(m.producer, m.target, prefix+string(record.Value))
		}
		check(m.producer.AddMessageToTxn(last, m.group, nil))
		check(end())
	}
	transact("aborted-", m.producer.AbortTxn)
	transact("", m.producer.CommitTxn)
}

func main() {
	if len(os.Args) == 3 {
		write()
		return
	}
	count, err := strconv.Atoi(os.Args[5])
	check(err)
	m := member{group: os.Args[4], count: count}
	if os.Args[3] == "copy" {
		config := newConfig()
		config.Producer.Transaction.ID, m.target = m.group, os.Args[6]
		m.producer, err = sarama.NewSyncProducer(brokers, config)
		check(err)
	}
	group, err := sarama.NewConsumerGroup(brokers, m.group, newConfig())
	check(err)
	for !m.done {
		check(group.Consume(context.Background(), []string{topic}, &m))
	}
	check(group.Close())
}
