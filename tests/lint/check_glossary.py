"""The Chinese texts use one term for each concept."""

import re
from collections.abc import Iterator

from tree import Finding, Tree

# The concept, its term, and a regular expression for the terms to avoid.
GLOSSARY = [
    ("account", "账户", "账号|帐号|帐户"),
    ("username", "用户名", "登录名"),
    ("register", "注册", "登记"),
    ("CI job (任务 is a background job)", "CI 作业", "CI ?任务"),
    ("site administration", "站点管理", "(?<!站点)管理(?= →)"),
    ("you", "您", "你"),
    ("identity provider", "身份提供商", "提供[方者]"),
    ("issuer", "签发者", "颁发者|签发方"),
    ("sign-in rules", "登录规则", "登录策略"),
    ("scope", "权限范围", "作用域"),
    ("revoke", "撤销", "吊销"),
    ("secret team", "保密团队", "私密团队"),
    ("pattern (模式 is a mode)", "通配符", '(?<!只读|维护|审计|强制|恢复|束此)(?<![a-z] )(?<!: ")模式|(?<=")模式(?!")'),
    ("hold (保留 is retention)", "锁定", "保留锁定|的保留(?=[才都\"，。]|持续)|(?<=其)保留(?=[。应])"),
    ("label (标签 is a tag)", "标记", "标签（label）|source 标签|(?<=[一-鿿]) label\\b ?"),
    ("known exploited", "存在在野利用", "已被利用"),
    ("vulnerability database", "漏洞库", "漏洞数据库"),
    ("storage daemon", "存储服务", "存储守护进程"),
]


def check(tree: Tree) -> Iterator[Finding]:
    for path in tree.select(".zh.js", ".zh.json", "-zh.md"):
        for number, line in tree.lines(path):
            for concept, term, avoided in GLOSSARY:
                if found := re.search(avoided, line):
                    yield path, number, f"write {term} for {concept}, not {found[0].strip()}"
