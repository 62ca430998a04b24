// An application's load, with franz-go: producers write keyed records of 1 KB while groups read along.
//
//	application-load [-producers 4] [-groups 1] [-rack name] [-tls] bootstrap topic
//
// Prints "ready" when all groups read. Then each line "codec records/s seconds" on stdin causes a run, and a line of JSON about it.
// At the rate 0, the producers write as fast as they can.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	recordBytes = 1000
	// All producers together buffer this many, which is less than Java's 32 MB. With the default of 50,000 for each, a run at full speed
	// would mostly drain its buffers.
	maxBufferedRecords = 20000
	// Records that have not arrived this long after a run count as lost.
	drainTimeout = 60 * time.Second
)

var (
	producerCount = flag.Int("producers", 4, "number of producers")
	groupCount    = flag.Int("groups", 1, "number of consumer groups")
	rack          = flag.String("rack", "", "the consumers' rack")
	hasTls        = flag.Bool("tls", false, "connect with TLS 1.3")
)

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

var (
	mutex     sync.Mutex
	latencies []time.Duration
	began     = time.Now()
	lines     = logLines()
)

func main() {
	flag.Parse()
	bootstrap, topic := flag.Arg(0), flag.Arg(1)
	for group := range *groupCount {
		go consume(bootstrap, topic, fmt.Sprint(topic, "-", group))
	}
	producers := map[string][]*kgo.Client{}
	produce := func(codec string, rate, seconds float64) result {
		for len(producers[codec]) < *producerCount {
			producers[codec] = append(producers[codec], connect(bootstrap,
				kgo.DefaultProduceTopic(topic), kgo.MaxBufferedRecords(maxBufferedRecords / *producerCount),
				kgo.ProducerLinger(5*time.Millisecond), kgo.ProducerBatchCompression(codecs[codec])))
		}
		return run(producers[codec], rate, seconds)
	}
	produce("none", 100, 0.2)
	fmt.Println("ready")
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var codec string
		var rate, seconds float64
		if _, err := fmt.Sscan(input.Text(), &codec, &rate, &seconds); err != nil {
			log.Fatal(err)
		}
		json.NewEncoder(os.Stdout).Encode(produce(codec, rate, seconds))
	}
}

func connect(bootstrap string, options ...kgo.Opt) *kgo.Client {
	if *hasTls {
		// Handshakes are not measured, so any certificate will do. Go lets only the server choose a cipher of TLS 1.3.
		options = append(options, kgo.DialTLSConfig(&tls.Config{InsecureSkipVerify: true, VerifyConnection: checkCipher}))
	}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(bootstrap))...)
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func checkCipher(state tls.ConnectionState) error {
	if state.CipherSuite != tls.TLS_AES_256_GCM_SHA384 {
		log.Fatalf("the broker has chosen %s, so the sides would not do equal work", tls.CipherSuiteName(state.CipherSuite))
	}
	return nil
}

func consume(bootstrap, topic, group string) {
	client := connect(bootstrap, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.Rack(*rack))
	for {
		fetches := client.PollFetches(context.Background())
		fetches.EachError(func(_ string, partition int32, err error) { log.Printf("partition %d: %v", partition, err) })
		now := time.Since(began)
		mutex.Lock()
		fetches.EachRecord(func(record *kgo.Record) {
			latencies = append(latencies, now-time.Duration(binary.BigEndian.Uint64(record.Value)))
		})
		mutex.Unlock()
	}
}

type result struct {
	Records int     `json:"records"`
	Seconds float64 `json:"seconds"`
	P50     float64 `json:"p50Ms"`
	P99     float64 `json:"p99Ms"`
}

// Latency counts from the time at which a record was due, so that a producer that falls behind does not hide it.
func run(producers []*kgo.Client, rate, seconds float64) result {
	start := time.Since(began)
	count := 0
	for ; ; count++ {
		due := time.Since(began)
		if rate > 0 {
			due = start + time.Duration(float64(count)/rate*float64(time.Second))
		}
		if (due - start).Seconds() >= seconds {
			break
		}
		time.Sleep(due - time.Since(began))
		from := rand.Intn(len(lines) - recordBytes)
		value := slices.Clone(lines[from : from+recordBytes])
		binary.BigEndian.PutUint64(value, uint64(due))
		record := &kgo.Record{Key: fmt.Append(nil, rand.Int()), Value: value}
		producers[count%len(producers)].Produce(context.Background(), record, func(_ *kgo.Record, err error) {
			if err != nil {
				log.Fatal(err)
			}
		})
	}
	all := await(count * *groupCount)
	elapsed := time.Since(began) - start
	slices.Sort(all)
	quantile := func(q float64) float64 { return all[int(q*float64(len(all)-1))].Seconds() * 1000 }
	return result{count, elapsed.Seconds(), quantile(0.5), quantile(0.99)}
}

// Returns the latencies when this many records have arrived.
func await(count int) []time.Duration {
	for deadline := time.Now().Add(drainTimeout); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		mutex.Lock()
		if arrived := latencies; len(arrived) >= count {
			latencies = nil
			mutex.Unlock()
			return arrived
		}
		mutex.Unlock()
	}
	log.Fatalf("fewer than %d records have arrived", count)
	return nil
}

// Text that compresses about as well as real logs do.
func logLines() []byte {
	var text []byte
	for len(text) < 4<<20 {
		text = fmt.Appendf(text, "GET /orders/%d?page=%d 200 %d ms customer=%d session=%x\n",
			rand.Uint32(), rand.Intn(7), rand.Intn(9973), rand.Intn(1e7), rand.Uint32())
	}
	return text
}
