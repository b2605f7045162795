;; The inner loop of fold.ts. `npm run generate -- codecs` assembles it into fold-module.ts.
(module
  (memory (export "memory") 1 1)

  ;; For each 16-byte word from $into up to $end: XORs into it the words 209, 195, 170, 155 and 65 places before
  ;; a word whose window of 209 predecessors begins at $window. Both move on by one word a step.
  (func (export "fold") (param $window i32) (param $into i32) (param $end i32)
    (loop $next
      (local.get $into)
      (v128.load (local.get $into))
      (v128.xor (v128.load (local.get $window)))
      (v128.xor (v128.load offset=224 (local.get $window)))
      (v128.xor (v128.load offset=624 (local.get $window)))
      (v128.xor (v128.load offset=864 (local.get $window)))
      (v128.xor (v128.load offset=2304 (local.get $window)))
      (v128.store)
      (local.set $window (i32.add (local.get $window) (i32.const 16)))
      (local.set $into (i32.add (local.get $into) (i32.const 16)))
      (br_if $next (i32.lt_u (local.get $into) (local.get $end))))))
