;; A source's reader: read(position json, response json, body bytea) RETURNS json. See docs/plugins.md.
;;
;; The API answers GET ?after=16 with the next lines of a journal, such as "17 door opened\n", and with nothing at its end. The
;; position is the last number. The result is
;; {"rows":[{"id":17,"event":"door opened"}],"position":17,"request":{"query":{"after":17}}}.
(module
  (memory (export "memory") 1)

  ;; The first KiB holds the texts. The arguments follow it, and the result follows them.
  (global $end (mut i32) (i32.const 1024))

  (func $alloc (export "alloc") (param $length i32) (result i32)
    (local $pages i32)
    (global.set $end (i32.add (global.get $end) (local.get $length)))
    (local.set $pages (i32.sub (i32.shr_u (global.get $end) (i32.const 16)) (memory.size)))
    (if (i32.ge_s (local.get $pages) (i32.const 0))
      (then (drop (memory.grow (i32.add (local.get $pages) (i32.const 1))))))
    (i32.sub (global.get $end) (local.get $length)))

  (func $write_byte (param $byte i32)
    (i32.store8 (call $alloc (i32.const 1)) (local.get $byte)))

  ;; Writes up to the next zero byte.
  (func $write_text (param $at i32)
    (loop $next
      (call $write_byte (i32.load8_u (local.get $at)))
      (local.set $at (i32.add (local.get $at) (i32.const 1)))
      (br_if $next (i32.load8_u (local.get $at)))))

  ;; Returns all that was written from $start on, and frees the memory for the next call.
  (func $finish (param $start i32) (result i64)
    (i64.or
      (i64.shl (i64.extend_i32_u (local.get $start)) (i64.const 32))
      (i64.extend_i32_u (i32.sub (global.get $end) (local.get $start))))
    (global.set $end (i32.const 1024)))

  (data (i32.const 0) "{\"request\":{}}")
  (data (i32.const 32) "{}")
  (data (i32.const 64) "{\"rows\":[")
  (data (i32.const 96) "{\"id\":")
  (data (i32.const 128) ",\"event\":\"")
  (data (i32.const 160) "\"}")
  (data (i32.const 192) "],\"position\":")
  (data (i32.const 224) ",\"request\":{\"query\":{\"after\":")
  (data (i32.const 256) "}}}")
  (data (i32.const 288) "\\u00")
  (data (i32.const 320) "0123456789abcdef")
  (data (i32.const 352) "{\"error\":\"a line of the journal has no number or no end\"}")

  (func $write_range (param $from i32) (param $to i32)
    (local $length i32)
    (local.set $length (i32.sub (local.get $to) (local.get $from)))
    (memory.copy (call $alloc (local.get $length)) (local.get $from) (local.get $length)))

  ;; Writes a byte of a JSON string.
  (func $write_escaped (param $byte i32)
    (if (i32.or
          (i32.lt_u (local.get $byte) (i32.const 0x20))
          (i32.or (i32.eq (local.get $byte) (i32.const 0x22)) (i32.eq (local.get $byte) (i32.const 0x5c))))
      (then
        (call $write_text (i32.const 288))
        (call $write_byte (i32.load8_u offset=320 (i32.shr_u (local.get $byte) (i32.const 4))))
        (call $write_byte (i32.load8_u offset=320 (i32.and (local.get $byte) (i32.const 15)))))
      (else (call $write_byte (local.get $byte)))))

  (func $skip_digits (param $at i32) (result i32)
    (loop $next
      (if (i32.lt_u (i32.sub (i32.load8_u (local.get $at)) (i32.const 0x30)) (i32.const 10))
        (then
          (local.set $at (i32.add (local.get $at) (i32.const 1)))
          (br $next))))
    (local.get $at))

  ;; Writes the row of a line whose number ends at $space, and returns the start of the next line.
  (func $write_row (param $line i32) (param $space i32) (result i32)
    (local $at i32)
    (call $write_text (i32.const 96))
    (call $write_range (local.get $line) (local.get $space))
    (call $write_text (i32.const 128))
    (local.set $at (local.get $space))
    (loop $next
      (local.set $at (i32.add (local.get $at) (i32.const 1)))
      (if (i32.ne (i32.load8_u (local.get $at)) (i32.const 0x0a))
        (then
          (call $write_escaped (i32.load8_u (local.get $at)))
          (br $next))))
    (call $write_text (i32.const 160))
    (i32.add (local.get $at) (i32.const 1)))

  ;; Ends the rows, and adds the position and the request that continues from it.
  (func $write_next (param $from i32) (param $to i32)
    (call $write_text (i32.const 192))
    (call $write_range (local.get $from) (local.get $to))
    (call $write_text (i32.const 224))
    (call $write_range (local.get $from) (local.get $to))
    (call $write_text (i32.const 256)))

  (func $return_text (param $text i32) (result i64)
    (local $start i32)
    (local.set $start (global.get $end))
    (call $write_text (local.get $text))
    (call $finish (local.get $start)))

  (func $is_null (param $json i32) (result i32)
    (i32.eq (i32.load8_u (local.get $json)) (i32.const 0x6e))) ;; n

  (func (export "read")
    (param $position i32) (param $position_length i32)
    (param $response i32) (param $response_length i32)
    (param $body i32) (param $body_length i32) (result i64)
    (local $start i32) (local $stop i32) (local $at i32) (local $line i32) (local $space i32)
    (local.set $start (global.get $end))

    ;; A run starts: ask for the first lines, or for those after the position.
    (if (call $is_null (local.get $response))
      (then
        (if (call $is_null (local.get $position)) (then (return (call $return_text (i32.const 0)))))
        (call $write_text (i32.const 64))
        (call $write_next (local.get $position) (i32.add (local.get $position) (local.get $position_length)))
        (return (call $finish (local.get $start)))))

    ;; Nothing is new: a result without a request ends the run.
    (if (i32.eqz (local.get $body_length)) (then (return (call $return_text (i32.const 32)))))

    (local.set $stop (i32.add (local.get $body) (local.get $body_length)))
    (if (i32.ne (i32.load8_u (i32.sub (local.get $stop) (i32.const 1))) (i32.const 0x0a))
      (then (return (call $return_text (i32.const 352)))))
    (call $write_text (i32.const 64))
    (local.set $at (local.get $body))
    (loop $next
      (local.set $line (local.get $at))
      (local.set $space (call $skip_digits (local.get $line)))
      (if (i32.or
            (i32.eq (local.get $space) (local.get $line))
            (i32.ne (i32.load8_u (local.get $space)) (i32.const 0x20)))
        (then (return (call $return_text (i32.const 352)))))
      (local.set $at (call $write_row (local.get $line) (local.get $space)))
      (if (i32.lt_u (local.get $at) (local.get $stop))
        (then
          (call $write_byte (i32.const 0x2c)) ;; ,
          (br $next))))
    (call $write_next (local.get $line) (local.get $space))
    (call $finish (local.get $start))))
