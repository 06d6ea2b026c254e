;; A source's format: decode(bytea) RETURNS json. See docs/plugins.md.
;;
;; A message is a sequence of readings of 8 bytes, in little-endian order: a sensor (u16), seconds since 1970 (u32), and tenths of
;; a degree (i16). The result is [{"sensor":7,"at":1700000000,"celsius":-15e-1}, …].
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

  (data (i32.const 0) "{\"sensor\":")
  (data (i32.const 32) ",\"at\":")
  (data (i32.const 64) ",\"celsius\":")
  (data (i32.const 96) "e-1}")
  (data (i32.const 128) "{\"error\":\"the last reading is incomplete\"}")

  (func $write_number (param $number i64)
    (if (i64.lt_s (local.get $number) (i64.const 0))
      (then
        (call $write_byte (i32.const 0x2d)) ;; -
        (local.set $number (i64.sub (i64.const 0) (local.get $number)))))
    (if (i64.ge_u (local.get $number) (i64.const 10))
      (then (call $write_number (i64.div_u (local.get $number) (i64.const 10)))))
    (call $write_byte (i32.add (i32.const 0x30) (i32.wrap_i64 (i64.rem_u (local.get $number) (i64.const 10))))))

  (func $write_reading (param $at i32)
    (call $write_text (i32.const 0))
    (call $write_number (i64.load16_u (local.get $at)))
    (call $write_text (i32.const 32))
    (call $write_number (i64.load32_u offset=2 (local.get $at)))
    (call $write_text (i32.const 64))
    (call $write_number (i64.load16_s offset=6 (local.get $at)))
    (call $write_text (i32.const 96)))

  (func (export "decode") (param $message i32) (param $length i32) (result i64)
    (local $start i32) (local $done i32)
    (local.set $start (global.get $end))
    (if (i32.rem_u (local.get $length) (i32.const 8))
      (then
        (call $write_text (i32.const 128))
        (return (call $finish (local.get $start)))))
    (call $write_byte (i32.const 0x5b)) ;; [
    (loop $next
      (if (i32.lt_u (local.get $done) (local.get $length))
        (then
          (if (local.get $done) (then (call $write_byte (i32.const 0x2c)))) ;; ,
          (call $write_reading (i32.add (local.get $message) (local.get $done)))
          (local.set $done (i32.add (local.get $done) (i32.const 8)))
          (br $next))))
    (call $write_byte (i32.const 0x5d)) ;; ]
    (call $finish (local.get $start))))
