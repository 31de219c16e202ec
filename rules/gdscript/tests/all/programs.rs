//! Generates programs from a grammar. Most operands print or change something, so the order of evaluation shows.
//!
//! `$i` stands for a rule. Its alternatives are separated by `¦`, and those before `‖` need no further nesting.

use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

const PROGRAM: &str = r#"
enum Mood { CALM, ANGRY = 5, ASLEEP }
const TABLE := {"k": [4, 2.5], 3: Vector2(1, 2)}
class Base:
	var n := 3
	var f: float = 2
	var u = 1.5
	var s := "s"
	var v := Vector2(1, 2)
	var w = Vector2i(3, 4)
	var a: Array[int] = [1, 2.5, n]
	var b: Array[float] = [1, 2]
	var d := {"k": 1, "v": Vector2.ONE}
	var t: Dictionary[int, float] = {1: 2}
	var p: int = 4:
		get: return note(p)
		set(value): p = note(value) % 50
	var q: Vector2:
		set(value): q = note(value)
	func note(it):
		print("note ", it)
		return it
	func me() -> Base:
		print("me")
		return self
	func bump(by: int = n) -> int:
		n = (n + by + 1) % 20
		f += 0.25
		u = n
		return f
	static func half(it: float, by := 2) -> float: return it / by
	func _to_string() -> String: return str([n, f, u, s, v, w, a, b, d, t, q])
	func work(i: int, x: float = 1, y = 2) -> float:$B
		return $n
class Derived extends Base:
	func _init(start: float) -> void: u = start
	func bump(by: int = 2) -> int: return super(by) + 1
	func work(i: int, x: float = i, y = 3) -> float:$B
		return super($n, $n, $n)
func test():
	var it: Base = Derived.new(7)
	prints(it.work(2.5), it, Base.new().work(-3, 4))
"#;

fn rule(name: char) -> &'static str {
    match name {
        'i' => {
            "i¦n¦p¦2¦7¦-3¦self.n¦bump()¦a[1]¦a.size()¦(Mood.ASLEEP + 1)¦me().n¦\
            TABLE.k[0]‖$i + $i¦$i - $i¦($i) * 3¦($i) / 2¦($i) % 5¦\
            -($i)¦int($n)¦(($f) as int)¦($i if $c else $i)¦bump($n)¦me().bump($n)¦\
            maxi($n, $n)¦len($s)¦($i & 6 | 1)¦(absi(n) << 2)"
        }
        'f' => {
            "x¦f¦0.5¦-1.25¦0.1¦v.x¦b[-1]¦t[1]¦q.y‖$f + $i¦$i - $f¦($f) * 0.3¦($i) / 4.0¦\
            half($n)¦half($n, 3.5)¦float($n)¦\
            ($v).length()¦($f if $c else $f)¦lerpf($n, $n, 0.3)"
        }
        'n' => {
            "$i¦$f¦y¦u¦d.k¦w.x‖$i¦$f¦note($n)¦$n + $n¦($n) / 2¦($i if $c else $f)¦[$n, $n][1]¦max($n, $n)¦abs($n)¦\
            (func(z#: int): return z# + $n).call($n)¦half.bind(4).call($n)¦{1: $n, 2: $n}[1]"
        }
        'c' => {
            "true¦n > 4¦i < x¦y is int¦u is not float‖$n < $n¦$n == $n¦$n >= $n¦not $c¦\
            $c and $c¦$c or $c¦$i in a¦$s != $s¦$n"
        }
        's' => "s¦'é'¦str(u)‖str($n, $n)¦$s + $s¦'%d %.2f' % [$n, $n]¦($s).left(3)¦str($l)¦str($v)",
        'v' => "v¦q¦Vector2.UP‖Vector2($n, $n)¦$v + $v¦($v) * 0.3¦($v).normalized()¦Vector2(w)¦($v).lerp($v, 0.25)",
        'l' => {
            "a.slice(0, 3)¦b.slice(-2)¦range(2)¦TABLE.k‖[$n, $n]¦$l + $l¦($l).map(func(z#): return z# + $n)¦\
            ($l).filter(func(z#: float): return z# > $n)"
        }
        'p' => {
            "i¦x¦y¦n¦f¦u¦p¦self.p¦self.f¦me().n¦note(self).p¦v.x¦q.y¦w.y¦me().q.x¦d.k¦d.v.x¦d[note('v')].y¦a[note(0)]¦\
            b[absi(n) % 2]¦t[1]¦me().a[absi(bump()) % 2]‖"
        }
        'o' => "=¦+=¦-=‖",
        'S' => {
            "$p $o $n¦$p $o $n¦$p *= 1.5¦$p /= 2¦prints($n, $s, $c)¦s = ($s).right(9)¦\
            v $o $v¦me().q $o $v¦a.append($n)¦\
            b.push_front($n)¦t[$i] = $n¦d[$n] = $l¦a = [$n, $n]¦var l# := $i; l# += $n; print(l#)¦\
            var l# := $f; l# = $n; print(l#)¦var l# = $i; l# = $n; print(l#)¦var l#: float; l# += $n; print(l#)¦\
            var l#: Vector2i = $v; print(l#)¦var l#: Array[float] = [$n, $n]; l#.sort(); print(l#)‖\
            if $c:$B¦if $c:$B\nelif $c:$B\nelse:$B¦if n == 7: return $n¦for l# in 2:$B\n\tl# += 0.5; print(l#)¦\
            for l#: float in $l:\n\tif $c: continue\n\tprint(l#)$B¦for l# in range(n, ($i) % 3, -9):$B\n\tprint(l#)¦\
            var l# := 0\nwhile l# < 3:\n\tl# += 1\n\tif $c: break$B¦\
            var l# := func() -> int:$B\n\treturn $n\nprints(l#.call(), l#.call(), i)¦\
            match $n:\n\t2, 7, 0.5: print('a')\n\tn: print('n')\n\tvar l# when $c: print(l#)\n\t_: $p $o $n¦\
            match $l:\n\t[]: pass\n\t[var l#, 2.5]: print(l#)\n\t[_, _, ..]: $p $o $n"
        }
        other => panic!("no rule {other}"),
    }
}

struct Generator {
    random: Pcg64Mcg,
    names: u32,
}

impl Generator {
    fn expand(&mut self, template: &str, indent: usize, depth: u32) -> String {
        self.names += 1;
        let template = template.replace('#', &self.names.to_string());
        let mut parts = template.split('$');
        let mut out = parts.next().unwrap().to_owned();
        for part in parts {
            match part.chars().next().unwrap() {
                'B' => (0..self.random.random_range(1..8 - indent)).for_each(|_| out += &self.statement(indent + 1)),
                name => {
                    let alternative = self.choose(name, depth < 3);
                    out += &self.expand(alternative, indent, depth + 1);
                }
            }
            out += &part[1..];
        }
        out
    }

    fn choose(&mut self, name: char, may_nest: bool) -> &'static str {
        let (flat, nested) = rule(name).split_once('‖').unwrap();
        let nests = may_nest && !nested.is_empty() && self.random.random_bool(0.4);
        Vec::from_iter(if nests { nested } else { flat }.split('¦')).choose(&mut self.random).unwrap()
    }

    fn statement(&mut self, indent: usize) -> String {
        let lines = format!("\n{}", self.choose('S', indent < 4));
        self.expand(&lines.replace('\n', &format!("\n{}", "\t".repeat(indent))), indent, 0)
    }
}

pub fn generate(seed: u64) -> String {
    Generator { random: Pcg64Mcg::seed_from_u64(seed), names: 0 }.expand(PROGRAM, 1, 0)
}
