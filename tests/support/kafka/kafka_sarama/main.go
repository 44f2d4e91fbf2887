// Usage: kafka_sarama ADDRESS TOPIC. Sends the words of each input line with one idempotent Sarama producer, and prints `ok`.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/IBM/sarama"
)

func main() {
	config := sarama.NewConfig()
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	producer, err := sarama.NewSyncProducer(strings.Split(os.Args[1], ","), config)
	if err != nil {
		log.Fatal(err)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); fmt.Println("ok") {
		for _, word := range strings.Fields(lines.Text()) {
			message := sarama.ProducerMessage{Topic: os.Args[2], Value: sarama.StringEncoder(word)}
			if _, _, err := producer.SendMessage(&message); err != nil {
				log.Fatal(err)
			}
		}
	}
}
