// Go's database/sql by lib/pq, with parameters as text and in binary form.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/lib/pq"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func scenario(name string, ask func() any) {
	defer func() {
		if err := recover(); err != nil {
			fmt.Printf("%s: error: %q\n", name, err)
		}
	}()
	fmt.Printf("%s: %v\n", name, ask())
}

// The types of a result's columns, then its values.
func read(rows *sql.Rows, err error) (all []any) {
	defer must(rows, err).Close()
	var cells []any
	for _, column := range must(rows.ColumnTypes()) {
		all = append(all, column.DatabaseTypeName(), fmt.Sprint(column.Length()), fmt.Sprint(column.DecimalSize()))
		cells = append(cells, new(sql.NullString))
	}
	for rows.Next() {
		for _, cell := range must(cells, rows.Scan(cells...)) {
			all = append(all, fmt.Sprint(cell))
		}
	}
	return must(all, rows.Err())
}

func use(mode string, db *sql.DB) {
	ask := func(name, query string, values ...any) {
		scenario(mode+name, func() any { return read(db.Query(query, values...)) })
	}
	scenario(mode+"ping", func() any { return must("up", db.Ping()) })
	ask("people", "SELECT * FROM people WHERE id = ANY($1) ORDER BY id", pq.Array([]int{1, 2}))
	ask("orders", "SELECT * FROM shop.orders WHERE placed > $1 AND total > $2 ORDER BY id", time.Unix(0, 0), 7.5)
	ask("date", "SELECT id FROM people WHERE born > $1 ORDER BY id", time.Unix(0, 0))
	ask("update", "UPDATE shop.products SET picture = $1, active = $2, weight = $3 WHERE sku = $4 RETURNING *", []byte("abc"), false, nil, "A-1")
	ask("error", "INSERT INTO people (id, name) VALUES ($1, $2)", 1, "Twin")
	scenario(mode+"copy", func() any {
		block := must(db.Begin())
		defer block.Rollback()
		rows := must(block.Prepare(pq.CopyIn("Mixed Case", "Id")))
		must(rows.Exec(1))
		return must(must(must(rows.Exec()).RowsAffected()), block.Commit())
	})
	scenario(mode+"error in read only", func() any {
		block := must(db.BeginTx(context.Background(), &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true}))
		defer block.Rollback()
		return must(block.Exec("DELETE FROM people"))
	})
	scenario(mode+"error by cancel", func() any {
		soon, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		defer cancel()
		return must(db.ExecContext(soon, "SELECT pg_sleep(2)"))
	})
}

func main() {
	use("text ", must(sql.Open("postgres", "")))
	use("binary ", must(sql.Open("postgres", "binary_parameters=yes")))
}
