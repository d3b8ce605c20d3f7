package commons

import (
	"bytes"
	"encoding/json"
)

// Int64 is an integer that built-in services send as a JSON string.
type Int64 int64

// UnmarshalJSON reads a string or a number.
func (n *Int64) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(bytes.Trim(text, `"`), (*int64)(n))
}

// Uint64 is the unsigned form of Int64.
type Uint64 uint64

// UnmarshalJSON reads a string or a number.
func (n *Uint64) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(bytes.Trim(text, `"`), (*uint64)(n))
}

// Ptr returns a pointer to a value, for the fields in which a zero differs from a missing value.
func Ptr[T any](value T) *T {
	return &value
}

// decode keeps the digits of large integers, by reading untyped numbers as json.Number.
func decode(text []byte, value any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(value)
}

// encodeObject writes nil as an empty object.
func encodeObject(value any) ([]byte, error) {
	text, err := json.Marshal(value)
	if string(text) == "null" {
		return []byte("{}"), nil
	}
	return text, err
}
