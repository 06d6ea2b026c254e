"""A query as a tree of pieces of text, which knows the smaller queries that are in it."""


class Node:
    """Texts and nodes. One may stand for another of its kind, as may each text of `plain`; without a kind none may."""

    def __init__(self, kind, *parts, plain=()):
        self.kind, self.parts, self.plain = kind, parts, plain

    def __str__(self):
        return "".join(map(str, self.parts))

    def walk(self):
        yield self
        for part in self.parts:
            if isinstance(part, Node):
                yield from part.walk()

    def find(self, kind):
        return next((node for node in self.walk() if node.kind == kind), None)

    def replaced(self, old, new):
        """The tree with `new` at all places of `old`."""
        if self.kind == old.kind and str(self) == str(old) if old.kind else self is old:
            return new
        return Node(self.kind, *(p.replaced(old, new) if isinstance(p, Node) else p for p in self.parts), plain=self.plain)

    def smaller(self):
        """What may stand in this node's place, the shortest first."""
        inner = [node for node in self.walk() if self.kind and node.kind == self.kind]
        found = {str(node): node for node in [*inner, *(Node(self.kind, text) for text in self.plain)]}
        return [found[text] for text in sorted(found, key=len) if len(text) < len(str(self))]


def group(*parts):
    return Node(None, *parts)


def optional(*parts):
    """What a smaller query may lack."""
    return Node(None, *parts, plain=[""])


def listed(items):
    """Items between commas, of which a smaller query may have fewer."""
    first, *rest = items
    return group(optional(first, ", "), listed(rest)) if rest else first
