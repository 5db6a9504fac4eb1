"""Each REST error and each detail of a problem has a code, and a Chinese text that uses only the parameters sent.

uncoded_errors.txt lists the calls that need no code.
"""

import json
import re
from collections.abc import Iterator

from tree import Finding, Tree

EXEMPT = "tests/lint/uncoded_errors.txt"
ERROR_TEXTS = "gateway/web/text/errors.zh.json"
SCAN_RESULTS = "gateway/api/scanner/result.c"  # only scanners get its errors
DETAILS = "metadb/problems/detail_table.h"
DETAIL_TEXTS = "gateway/web/text/problem_text.zh.json"
CALL = re.compile(r"(?<!int )\b(reply_api_errors?|api_json_(wrong|refuse)|refuse_field|reject(_config)?|REJECT)\(")
STRING = r'"(?:\\.|[^"\\\n])*"'
TOKEN = re.compile(rf"""/\*.*?\*/|'(?:\\.|[^'])'|({STRING}(?:[\s\\]*{STRING})*)""", re.S)
CODED = re.compile(r"\[([a-z][a-z0-9_ ]*)\] (.*)")
PARAMETER = re.compile(r"\{(\w+)\}")

# Each use of a code: path, line, code and the names of its parameters.
Use = tuple[str, int, str, list[str]]


def check(tree: Tree) -> Iterator[Finding]:
    yield from check_errors(tree)
    yield from check_details(tree)
    exempt = {line for _, line in tree.lines(EXEMPT)}
    for path, line, key in uncoded_calls(tree):
        if key not in exempt:
            yield path, line, f"begin the message with a [code] or, if no form can cause it, add to {EXEMPT}: {key}"


def gateway_sources(tree: Tree) -> list[str]:
    return [path for path in tree.select(".c", ".h") if path.startswith("gateway/") and path != SCAN_RESULTS]


def literals(text: str) -> Iterator[tuple[int, str]]:
    """Yields the offset and the content of each C string, with adjacent strings joined."""
    for found in TOKEN.finditer(text):
        if found[1]:
            yield found.start(), "".join(part[1:-1] for part in re.findall(STRING, found[1]))


def uncoded_calls(tree: Tree) -> Iterator[Finding]:
    """Identifies a call by the beginning of its message or, if that is no literal, by its file and last argument."""
    table = tree.text("gateway/request/reply_error.c").split("common[] =")[1].split("};")[0]
    common = {text.split("] ")[1] for _, text in literals(table)}
    for path in gateway_sources(tree):
        text = tree.text(path)
        code = TOKEN.sub(lambda token: " " * len(token[0]), text)
        for found in CALL.finditer(code):
            end, depth = found.end(), 1
            while depth > 0:
                depth += {"(": 1, ")": -1}.get(code[end], 0)
                end += 1
            call = text[found.end():end - 1]
            sentences = [one for _, one in literals(call) if " " in one]
            if "reply_constant(" in call or any(CODED.match(one) or one in common for one in sentences):
                continue
            if not re.match(r"(const )?struct ", call):
                key = sentences[0][:60] if sentences else f"{path}: {' '.join(call.split()).split(', ', 2)[-1][:60]}"
                yield path, text.count("\n", 0, found.start()) + 1, key.strip()


def check_errors(tree: Tree) -> Iterator[Finding]:
    uses: list[Use] = []
    for path in [*gateway_sources(tree), "metadb/retention/rules.c"]:
        source = tree.text(path)
        for offset, text in literals(source):
            if found := CODED.match(text):
                line, (code, *names) = source.count("\n", 0, offset) + 1, found[1].split()
                uses.append((path, line, code, names))
                if len(names) > found[2].replace("%%", "").count("%"):
                    yield path, line, f"{code} names more parameters than its format has"
    shared = tree.text("gateway/web/text/core.zh.js").split("messages: words({")[1].split("}),")[0]
    texts = json.loads(tree.text(ERROR_TEXTS)) | dict(re.findall(r'^\t+(\w+): "(.*)",$', shared, re.M))
    yield from compare(uses, ERROR_TEXTS, texts)


def check_details(tree: Tree) -> Iterator[Finding]:
    uses = [(DETAILS, number, line.split('"')[1], PARAMETER.findall(line))
            for number, line in tree.lines(DETAILS) if line.startswith('{"')]
    for problem in re.findall(r'^PROBLEM\(\w+, "(\w+)"', tree.text("proto/problems/problem_table.h"), re.M):
        if not any(code.startswith(problem) for _, _, code, _ in uses):
            yield DETAILS, 1, f"no template for the details of {problem}"
    yield from compare(uses, DETAIL_TEXTS, json.loads(tree.text(DETAIL_TEXTS))["details"])


def compare(uses: list[Use], table: str, texts: dict[str, str]) -> Iterator[Finding]:
    for path, line, code, names in uses:
        if code not in texts:
            yield path, line, f"{table} has no text for {code}"
        for name in set(PARAMETER.findall(texts.get(code, ""))) - set(names):
            yield path, line, f"the text of {code} in {table} uses {{{name}}}, which is not sent"
    for code in texts.keys() - {code for _, _, code, _ in uses}:
        yield table, 1, f"the server never sends {code}"
