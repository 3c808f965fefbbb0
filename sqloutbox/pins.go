package sqloutbox

import (
	"math"
	"slices"
)

// savedSchemas says which schemas the row at each position has. It is saved with the checkpoints.
//
// A row gets the first pin of its topic that ends after it. If it does not fit that, it gets the first later pin that it fits. Pins are
// only appended, so a row that has fitted one always gets that one. A row after all pins was never sent, and waits for a new pin.
type savedSchemas struct {
	Pins map[string][]schemaPin `json:"pins"` // by topic
}

// schemaPin is the choice of schemas for the rows of a topic that are before a position.
type schemaPin struct {
	schemaChoice
	// Until is openEnd for the pin to which the active relay adds rows.
	Until uint64 `json:"until"`
}

// schemaChoice has the results of serde.Schemas.Choose for a topic.
type schemaChoice struct {
	Key   string `json:"key,omitempty"`
	Value string `json:"value,omitempty"`
}

const openEnd = math.MaxInt64

// loadSchemas continues the schemas that an earlier relay has saved. Its pins end with the rows that it may have sent, because this
// relay may have other flags. No row is sent before its partition has a saved checkpoint, so a topic without one needs no pins.
func (q *queue) loadSchemas(saved *savedSchemas) {
	if saved == nil && !q.lease.encodes {
		return
	}

	q.mu.schemas = &savedSchemas{Pins: make(map[string][]schemaPin)}
	for partition := range q.mu.partitionIDs {
		pins := []schemaPin{{Until: openEnd}} // the rows were sent as they are
		if saved != nil {
			pins = saved.Pins[partition.Topic]
		}
		q.mu.schemas.Pins[partition.Topic] = endedAt(pins, q.mu.unsent)
	}
}

// endedAt returns pins of which none applies to new rows. No row from the position unsent on has been encoded.
func endedAt(pins []schemaPin, unsent uint64) []schemaPin {
	pins = slices.Clone(pins)
	if last := len(pins) - 1; last >= 0 && pins[last].Until == openEnd {
		pins[last].Until = unsent
	}
	return pins
}

// pinsFrom returns the pins that the row at a position may get, in order.
func pinsFrom(pins []schemaPin, position uint64) []schemaPin {
	for len(pins) > 0 && pins[0].Until <= position {
		pins = pins[1:]
	}
	return pins
}

// lastChoice returns the choice of the last pin, if there is one.
func lastChoice(pins []schemaPin) schemaChoice {
	if len(pins) == 0 {
		return schemaChoice{}
	}
	return pins[len(pins)-1].schemaChoice
}

// withChoice returns pins in which a choice applies to new rows. No row from the position unsent on has been encoded.
func withChoice(pins []schemaPin, choice schemaChoice, unsent uint64) []schemaPin {
	pins = endedAt(pins, unsent)
	if len(pins) > 0 && lastChoice(pins) == choice {
		pins = pins[:len(pins)-1]
	}
	return append(pins, schemaPin{choice, openEnd})
}

// pinsOf returns the pins of a topic. They must not be changed.
func (q *queue) pinsOf(topic string) []schemaPin {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.schemas.Pins[topic]
}

// savePins replaces the pins of a topic. After an error the table may have the old ones or the new ones.
func (q *queue) savePins(topic string, pins []schemaPin) error {
	q.saving.Lock()
	defer q.saving.Unlock()

	if lastChoice(pins) != (schemaChoice{}) { // a relay that does not know pins must not take over
		const raise = `update {_relay} set version = $1{touch} where generation = $2`
		if err := q.lease.updateState(q.ctx, q.lease.db, raise, schemasVersion, q.lease.generation); err != nil {
			return err
		}
	}

	q.mu.Lock()
	q.mu.schemas.Pins[topic] = pins
	q.mu.Unlock()
	return q.saveLocked(q.ctx, q.lease.db, q.Checkpoint())
}
