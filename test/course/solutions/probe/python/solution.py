"""Uses every call of the library, for libraries.suite.ts."""

from coterie import Node, checksum, serve


class Probe(Node):
    def on_start(self, records):
        self.state = {"notes": [record["text"] for record in records], "number": 0}

    def on_message(self, src, body):
        notes = self.state["notes"]
        if body["type"] == "note":
            print(body["text"])
            self.persist(body)
            self.send(src, {"type": "noted", "by": self.id, "notes": notes, "sum": checksum(body["text"])})
            notes.append(body["text"])
        elif body["type"] == "compact":
            self.persist({"type": "note", "text": "before"})
            self.checkpoint({"type": "note", "text": text} for text in notes[:1])
            self.persist({"type": "note", "text": "after"})
        elif body["type"] == "schedule":
            self.set_timer("a", self.config["delayMs"])
            self.set_timer("b", 0, 30)
            self.cancel_timer("c")
        elif body["type"] == "keep":
            self.state["number"] = body["number"]
        else:
            self.send(src, body)
            raise RuntimeError("planted")

    def on_timer(self, name):
        self.state["notes"].append(name)


print("starting")
serve(probe=Probe)
