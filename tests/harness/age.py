"""Key pairs for encrypted backups."""

from .run import run


class AgeKey:
    """`file` has the private key, `text` is its content, and `mistyped` differs from `recipient` in one character."""

    def __init__(self, file):
        run("age-keygen", "-o", file)
        self.file, self.text, self.recipient = file, file.read_text(), run("age-keygen", "-y", file).strip()
        self.mistyped = self.recipient[:-1] + ("p" if self.recipient.endswith("q") else "q")
