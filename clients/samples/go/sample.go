// Sightline from Go, over the PostgreSQL protocol and over HTTP. See docs/clients.md.
package main

import (
	"bytes"
	"crypto/rand"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"

	_ "github.com/lib/pq"
)

const region = "华东"

func main() {
	if err := useDriver(); err != nil {
		log.Fatal(err)
	}
	if err := useHTTP(); err != nil {
		log.Fatal(err)
	}
}

func useDriver() error {
	// The driver reads the PG* variables.
	db, err := sql.Open("postgres", "")
	if err != nil {
		return err
	}
	defer db.Close()
	rows, err := db.Query("SELECT product, quantity FROM orders WHERE region = $1 ORDER BY id", region)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var product string
		var quantity int
		if err := rows.Scan(&product, &quantity); err != nil {
			return err
		}
		fmt.Println("order:", product, quantity)
	}
	return rows.Err()
}

func useHTTP() error {
	query := map[string]any{"sql": "SELECT count(*) AS n FROM orders WHERE region = $1", "params": []any{region}}
	counts, err := request[struct{ N int64 }](http.MethodPost, "query", query, "")
	if err != nil {
		return err
	}
	fmt.Println("count:", counts[0].N)

	// The second request stands for a retry: with the same key, it returns the first response and inserts nothing.
	order := map[string]any{"region": region, "product": "rice", "quantity": 5}
	key := make([]byte, 16)
	if _, err := rand.Read(key); err != nil {
		return err
	}
	for attempt := 0; attempt < 2; attempt++ {
		ids, err := request[struct{ ID int64 }](http.MethodPost, "tables/orders/rows?returning=id", order, hex.EncodeToString(key))
		if err != nil {
			return err
		}
		fmt.Println("inserted:", ids[0].ID)
	}

	type sales struct {
		Product string
		Sold    int64
	}
	top, err := request[sales](http.MethodGet, "endpoints/top_products?p_region="+url.QueryEscape(region), nil, "")
	for _, row := range top {
		fmt.Println("top:", row.Product, row.Sold)
	}
	return err
}

func request[Row any](method, path string, body any, idempotencyKey string) ([]Row, error) {
	var encoded bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&encoded).Encode(body); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequest(method, os.Getenv("API_URL")+"/"+path, &encoded)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+os.Getenv("API_KEY"))
	req.Header.Set("Content-Type", "application/json")
	if idempotencyKey != "" {
		req.Header.Set("Idempotency-Key", idempotencyKey)
	}
	response, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	var envelope struct {
		Success bool
		Data    []Row
		Error   struct{ Code, Message string }
	}
	if err := json.NewDecoder(response.Body).Decode(&envelope); err != nil {
		return nil, err
	}
	// An error late in a long result comes with status 200, so check Success.
	if !envelope.Success {
		return nil, fmt.Errorf("%s: %s", envelope.Error.Code, envelope.Error.Message)
	}
	return envelope.Data, nil
}
