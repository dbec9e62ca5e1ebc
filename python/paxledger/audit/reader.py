"""Reads the fields of binary formats."""

from __future__ import annotations


class Damage(Exception):
    """Bytes that are not what the format says. `offset` counts from where reading began."""

    def __init__(self, text: str, offset: int = 0, height: int = 0) -> None:
        super().__init__(text)
        self.text = text
        self.offset = offset
        self.height = height


class OtherFormat(Damage):
    """Bytes of a format that this auditor cannot read. They may well be intact."""

    @classmethod
    def of(cls, what: str, found: object, own: int) -> OtherFormat:
        """Say which version was found."""
        return cls(
            f"{what} has format {found}, and this auditor reads format {own}; "
            "use that of the release that wrote it"
        )


class Reader:
    """Takes fields from the front of some bytes. Raises Damage if they end too early."""

    def __init__(self, data: bytes) -> None:
        self.data = data
        self.offset = 0

    @property
    def left(self) -> int:
        """How many bytes were not taken yet."""
        return len(self.data) - self.offset

    def take(self, size: int) -> bytes:
        """Take `size` bytes."""
        if size > self.left:
            raise Damage(f"the data ends within a field of {size} bytes", self.offset)
        self.offset += size
        return self.data[self.offset - size : self.offset]

    def integer(self, size: int) -> int:
        """Take a little-endian integer of `size` bytes."""
        return int.from_bytes(self.take(size), "little")

    def string(self) -> bytes:
        """Take a 32-bit length and as many bytes."""
        return self.take(self.integer(4))

    def varint(self) -> int:
        """Take an unsigned LEB128 of up to ten bytes, of which 64 bits count."""
        value = 0
        for shift in range(0, 64, 7):
            byte = self.integer(1)
            value |= (byte & 127) << shift
            if byte < 128:
                return value % 2**64
        raise Damage("a number has more than ten bytes", self.offset)

    def varstr(self) -> bytes:
        """Take a `varint` and as many bytes."""
        return self.take(self.varint())

    def finish(self) -> None:
        """Raise Damage if bytes are left."""
        if self.left:
            raise Damage(f"{self.left} bytes follow the last field", self.offset)
