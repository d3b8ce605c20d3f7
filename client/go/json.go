package commons

import (
	"bytes"
	"encoding"
	"encoding/json"
	"reflect"
	"strings"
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

// encodeObject writes nil as an empty object. Within a value, it writes a nil slice or map as an empty one.
func encodeObject(value any) ([]byte, error) {
	// This also refuses a circular value, on which withoutNils would not end.
	text, err := json.Marshal(value)
	if string(text) == "null" {
		return []byte("{}"), nil
	}
	if err != nil || !bytes.Contains(text, []byte("null")) {
		return text, err
	}
	return json.Marshal(withoutNils(reflect.ValueOf(value)).Interface())
}

// withoutNils returns a copy of a value in which each nil slice and map is an empty one.
func withoutNils(value reflect.Value) reflect.Value {
	kind := value.Type()
	if encodesItself(kind) {
		return value
	}
	result := reflect.New(kind).Elem()
	result.Set(value)
	switch kind.Kind() {
	case reflect.Interface:
		if !value.IsNil() {
			result.Set(withoutNils(value.Elem()))
		}
	case reflect.Pointer:
		if !value.IsNil() {
			result.Set(reflect.New(kind.Elem()))
			result.Elem().Set(withoutNils(value.Elem()))
		}
	case reflect.Map:
		result.Set(reflect.MakeMapWithSize(kind, value.Len()))
		for entries := value.MapRange(); entries.Next(); {
			result.SetMapIndex(entries.Key(), withoutNils(entries.Value()))
		}
	case reflect.Slice, reflect.Array:
		if kind.Elem().Kind() == reflect.Uint8 && value.Len() > 0 {
			break
		}
		if kind.Kind() == reflect.Slice {
			result.Set(reflect.MakeSlice(kind, value.Len(), value.Len()))
		}
		for at := 0; at < value.Len(); at++ {
			result.Index(at).Set(withoutNils(value.Index(at)))
		}
	case reflect.Struct:
		replaceNilFields(result)
	}
	return result
}

// replaceNilFields changes the fields of a struct that JSON includes.
func replaceNilFields(value reflect.Value) {
	for at := 0; at < value.NumField(); at++ {
		field, declared := value.Field(at), value.Type().Field(at)
		tag := declared.Tag.Get("json")
		if tag == "-" || strings.Contains(tag, ",omitzero") && field.IsZero() {
			continue
		}
		if field.CanSet() {
			field.Set(withoutNils(field))
		} else if declared.Anonymous && field.Kind() == reflect.Struct {
			// The exported fields of an embedded struct count, even if its type is not exported.
			replaceNilFields(field)
		}
	}
}

// encodesItself reports whether a type decides its own JSON, as time.Time and json.RawMessage do.
func encodesItself(kind reflect.Type) bool {
	switch reflect.Zero(reflect.PointerTo(kind)).Interface().(type) {
	case json.Marshaler, encoding.TextMarshaler:
		return true
	}
	return false
}
