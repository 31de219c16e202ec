extends MarchlandRules
## A service with state, rows, goods, timers and commands.


class Bank:
	extends Message
	var deposits: int
	var rate := 2


class Deposit:
	extends Message
	var note: String


class Receipt:
	extends Message
	var total: int
	var notes: Array[String]


class Note:
	extends Message
	var text: String


class Audit:
	extends Message


class Close:
	extends Message
	var who: CharacterId


func plugin(app: App) -> void:
	app.assets("content/assets.csv").route("bank.deposit", deposit, Receipt).route("bank.wrong", deposit)
	app.serve(keep).serve(close).service_command("bank.audit", audit).read_only("bank.audit")
	app.rows(Note).export(Note).event(Note).on_character_export("bank", export_notes)


func deposit(_ctx: Ctx, who: Entity, gold: int, note: String) -> Forward:
	var message := Deposit.new()
	message.note = note
	return forward(Bank, "main", message).enclose(who, {"gold": gold})


func keep(cx: ServiceCtx, bank: Bank, message: Deposit) -> Receipt:
	bank.deposits += bank.rate
	cx.transfer(ENCLOSED, "vault", cx.goods(ENCLOSED), "deposit")
	require(message.note != "stolen", "the bank refuses that")
	var note := Note.new()
	note.text = message.note
	cx.put_row([cx.caller().id, -bank.deposits], note)
	cx.emit(note)
	cx.tell(cx.caller().id, note)
	cx.track(cx.caller().id)
	var later := Close.new()
	later.who = cx.caller().id
	cx.start_timer("close", Schedule.after(60), later)
	return audit(cx, bank, Audit.new())


func audit(cx: ServiceCtx, _bank: Bank, _message: Audit) -> Receipt:
	var receipt := Receipt.new()
	receipt.total = cx.goods("vault").count("gold")
	for note: Note in cx.rows(Note, null, 10):
		receipt.notes.append(note.text)
	return receipt


func close(cx: ServiceCtx, _bank: Bank, message: Close) -> void:
	cx.give("vault", message.who, cx.goods("vault"), "refund")


func export_notes(cx: ServiceCtx, bank: Bank, _character: CharacterId) -> Receipt:
	return audit(cx, bank, Audit.new()) if bank.deposits > 0 else null


func test_a_bank_keeps_gold_and_returns_it(world: TestWorld) -> void:
	var ada := world.join("Ada")
	world.mint(ada, {"gold": 10})
	world.act(ada, "bank.deposit", {"gold": 3, "note": "first"})
	expect_equal(world.refusal(ada, "bank.deposit", {"gold": 1, "note": "stolen"}), "the bank refuses that")
	expect_equal(world.refusal(ada, "bank.deposit", {"gold": -1}), "an amount cannot be negative")
	var receipt: Receipt = world.act(ada, "bank.deposit", {"gold": 4, "note": "second"})
	expect_equal([receipt.total, receipt.notes], [7, ["second", "first"]])
	world.advance(1)
	expect_equal([world.balance(ada, "gold"), world.state(Bank, "main").deposits], [3, 4])
	expect_equal(world.service_command("bank.audit", "main")["total"], 7)
	expect_equal([world.events(ada, Note).size(), world.emitted().size(), world.export(ada).size()], [2, 2, 1])
	world.advance(60)
	expect_equal(world.balance(ada, "gold"), 10)
	world.check_invariants()


func test_a_route_must_name_the_reply_that_it_passes_on(world: TestWorld) -> void:
	world.allow_failures()
	expect_equal(world.refusal(world.join("Ada"), "bank.wrong"), "the script has an error")
