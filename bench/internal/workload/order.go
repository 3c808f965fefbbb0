package workload

import (
	"fmt"
	"math/rand/v2"

	"github.com/omnibus-kafka/omnibus/bench/internal/orders"
)

// Order is the value of the workloads with a Serializer.
type Order struct {
	ID       int64  `json:"id" avro:"id"`
	Customer string `json:"customer" avro:"customer"`
	At       int64  `json:"at" avro:"at"`
	Lines    []Line `json:"lines" avro:"lines"`
	Note     string `json:"note" avro:"note"`
	Paid     bool   `json:"paid" avro:"paid"`
}

// Line is a line of an Order.
type Line struct {
	SKU      string  `json:"sku" avro:"sku"`
	Quantity int32   `json:"quantity" avro:"quantity"`
	Price    float64 `json:"price" avro:"price"`
}

// OrderSchema is the Avro schema of an Order.
const OrderSchema = `{"type":"record","name":"Order","fields":[
	{"name":"id","type":"long"},{"name":"customer","type":"string"},{"name":"at","type":"long"},
	{"name":"lines","type":{"type":"array","items":{"type":"record","name":"Line","fields":[
		{"name":"sku","type":"string"},{"name":"quantity","type":"int"},{"name":"price","type":"double"}]}}},
	{"name":"note","type":"string"},{"name":"paid","type":"boolean"}]}`

// orderCount is small enough that the orders stay in a cache, like values that an application has just made.
const orderCount = 1024

// Orders returns the same orders in every call, as structs and as Protobuf messages.
func Orders() (structs []*Order, messages []*orders.Order) {
	random := rand.New(rand.NewPCG(1, 2))
	for range orderCount {
		o := &Order{
			ID: random.Int64N(1e9), Customer: pick(random, words) + " " + pick(random, words), At: 1.7e12 + random.Int64N(1e10), Paid: random.IntN(2) == 0,
		}
		for range 8 {
			o.Note += pick(random, words) + " "
		}
		m := &orders.Order{Id: o.ID, Customer: o.Customer, At: o.At, Note: o.Note, Paid: o.Paid}
		for range 1 + random.IntN(3) {
			l := Line{SKU: fmt.Sprintf("SKU-%06d", random.IntN(1e6)), Quantity: 1 + random.Int32N(5), Price: float64(random.IntN(1e5)) / 100}
			o.Lines, m.Lines = append(o.Lines, l), append(m.Lines, &orders.Line{Sku: l.SKU, Quantity: l.Quantity, Price: l.Price})
		}
		structs, messages = append(structs, o), append(messages, m)
	}
	return structs, messages
}
