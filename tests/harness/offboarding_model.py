"""The documented rules of offboarding, as a model that knows nothing of the registry's tables. Time is in days."""

from collections import Counter
from dataclasses import dataclass, field
from math import inf

RENEWAL_LIMIT, DORMANT_DAYS = 20, 30
ADMINISTRATOR = "an administrator"
RACE = "a limit and a first verification on the same day"  # the keeper may handle them in either order


@dataclass(eq=False)
class Source:
    """An OIDC provider or a directory, with its settings in the registry."""
    name: str
    is_directory: bool = False
    enabled: bool = True
    renewal: bool = False
    mapped: set = field(default_factory=set)


@dataclass(eq=False)
class Entry:
    """What a source knows about a person."""
    source: Source
    name: str
    groups: set
    subject: str = ""
    status: str = "active"  # or disabled, or deleted


@dataclass(eq=False)
class Link:
    """What the registry has learned about an entry."""
    entry: Entry
    started: int  # the last sign-in, or else the link
    verified: float = -inf
    verified_since_sign_in: bool = False  # since the account's latest, through any source
    has_refresh_token: bool = False
    ended: bool = False
    groups: frozenset = frozenset()

    def is_watched(self):
        """Whether the registry would notice that the person was disabled."""
        return self.entry.source.enabled and (self.has_refresh_token or self.entry.source.is_directory)


@dataclass(eq=False)
class Account:
    login: str
    entries: dict = field(default_factory=dict)  # of the present holder, by source
    links: list = field(default_factory=list)
    last_linked: dict = field(default_factory=dict)  # the entry, by source, also after it was unlinked
    ever_linked: set = field(default_factory=set)  # the entries whose people may hold the credentials
    state: str = "active"  # as last listed, which was one of Model.states()
    latest: Link | None = None  # of the latest sign-in
    verified: float = -inf  # by any link, past or present
    needs_sign_in: bool = False
    may_need_sign_in: bool = False  # the rules allow either
    may_unblock: bool = False  # after a verification or another maximum age, since the state was listed
    suspended_for: Link | str | None = None  # unless it is among the links, only an administrator can resume
    credentials: dict = field(default_factory=dict)  # by kind
    revoked: list = field(default_factory=list)  # (kind, credential)
    grants: set = field(default_factory=set)
    dormant_since: int | None = None

    def link_to(self, entry):
        return next((link for link in self.links if link.entry is entry), None)

    def is_member(self):
        return any(link.groups & link.entry.source.mapped for link in self.links)

    def revoke(self):
        self.revoked += self.credentials.items()
        self.credentials = {}


class Model:
    """`seen` counts the situations that have occurred."""

    def __init__(self):
        self.now, self.max_age, self.accounts, self.seen = 0, inf, [], Counter()

    def links_at(self, source):
        return [(account, link) for account in self.accounts for link in account.links if link.entry.source is source]

    def is_current(self, link):
        """Whether the link satisfies the maximum age. Verifications extend a sign-in only up to the renewal limit."""
        limit = link.started + RENEWAL_LIMIT
        return not link.ended and self.now < max(link.started + self.max_age, min(link.verified + self.max_age, limit))

    def may_be_active(self, account):
        if account.needs_sign_in or self.now >= account.verified + self.max_age:
            return False
        if account.state == "blocked" and not account.may_unblock:
            return False
        if account.latest.ended:
            return any(self.is_current(link) and link.is_watched() for link in account.links)
        return account.latest not in account.links or any(map(self.is_current, account.links))

    def must_be_active(self, account):
        return not account.may_need_sign_in and any(
            self.is_current(link) for link in account.links if link is account.latest or link.is_watched())

    def states(self, account):
        """The rules leave a choice in a few cases, such as after the identity of the latest sign-in is deleted."""
        if account.suspended_for:
            return {"suspended"}
        if not self.may_be_active(account):
            return {"blocked"}
        return {"active"} if self.must_be_active(account) else {"active", "blocked"}

    def link(self, account, entry):
        """Revokes the credentials if the entry may belong to another person."""
        if any(other.source is entry.source or account.state != "active" for other in account.ever_linked - {entry}):
            account.revoke()
            account.ever_linked = {link.entry for link in account.links}
        account.ever_linked.add(entry)
        account.last_linked[entry.source] = entry
        account.needs_sign_in |= account.state == "blocked"
        account.may_need_sign_in |= not self.must_be_active(account)
        account.links.append(Link(entry, self.now))
        account.verified = self.now

    def unlink(self, account, link):
        account.links.remove(link)
        self.seen["blocked account unlinked"] += account.state == "blocked"
        account.may_need_sign_in |= link is account.latest or not self.must_be_active(account)
        if link.ended and account.needs_sign_in and not account.links and "token" in account.credentials:
            account.revoked.append(("token", account.credentials.pop("token")))

    def release(self, account):
        """Releasing an inactive account's login also ends its credentials, and suspends it as an administrator."""
        if account.state != "active":
            account.revoke()
            account.suspended_for = account.suspended_for or ADMINISTRATOR

    def delete_source(self, source):
        """The source is then registered again, as a new issuer."""
        for account, link in self.links_at(source):
            self.unlink(account, link)
        source.enabled, source.mapped = True, set()
        self.set_renewal(source, not source.is_directory)

    def verify(self, account, link):
        link.verified = account.verified = self.now
        account.may_unblock = True
        link.groups, link.verified_since_sign_in = frozenset(link.entry.groups), True

    def sign_in(self, account, entry):
        """Returns whether it opens a session. A suspended user gets none, but the source has still verified them."""
        self.seen["sign-in after a block"] += account.needs_sign_in
        link = account.latest = account.link_to(entry)
        account.needs_sign_in = account.may_need_sign_in = link.ended = False
        account.verified = link.started = self.now
        for other in account.links:
            other.verified_since_sign_in = other is link
        if account.suspended_for and not (entry.source.is_directory and account.suspended_for in account.links):
            return False
        account.suspended_for, link.has_refresh_token = None, entry.source.renewal
        self.verify(account, link)
        for other in account.links:
            if other.ended:
                other.groups = frozenset()
            elif not other.entry.source.enabled:
                self.seen["groups of a disabled issuer ended"] += bool(other.groups & other.entry.source.mapped)
                other.groups = frozenset()
        return True

    def set_max_age(self, days):
        self.max_age = days
        for account in self.accounts:
            account.may_unblock = True

    def set_renewal(self, source, on):
        source.renewal = on
        for _, link in self.links_at(source):
            link.has_refresh_token = False

    def advance(self, days):
        """Ends the sign-ins that reach the renewal limit."""
        self.now += days
        for account in self.accounts:
            expired = [link for link in account.links if not link.ended and not link.entry.source.is_directory
                       and self.now >= link.started + RENEWAL_LIMIT]
            for link in expired:
                self.seen["limit without a refresh token"] += link is account.latest and not link.has_refresh_token
                link.ended, link.has_refresh_token = True, False
            others = [link for link in account.links if not link.ended and link.entry.source.enabled
                      and (link is account.latest or link.is_watched())]
            if expired and not any(link.verified_since_sign_in for link in others):
                account.may_need_sign_in = True
                account.needs_sign_in |= account.latest.ended and not others
                self.seen[RACE] += bool(others) and not account.needs_sign_in

    def renew(self, source, reachable):
        for account, link in self.links_at(source):
            if link.has_refresh_token and not reachable:
                self.seen["renewal missed"] += 1
            elif link.has_refresh_token and link.entry.status == "active":
                self.verify(account, link)
            elif link.has_refresh_token:
                self.seen["refusal despite another identity"] += len(account.links) > 1
                account.needs_sign_in, link.ended, link.has_refresh_token = True, True, False

    def sync(self, source):
        for account, link in self.links_at(source):
            if link.entry.status == "active":
                self.verify(account, link)
                if account.suspended_for is link:
                    self.seen["suspension lifted"] += 1
                    account.suspended_for = None
            else:
                link.groups = frozenset(link.entry.groups if link.entry.status == "disabled" else ())
                if link is [other for other in account.links if other.entry.source is source][-1]:
                    account.suspended_for = account.suspended_for or link

    def update_grants(self, account):
        if account.dormant_since is not None and self.now >= account.dormant_since + DORMANT_DAYS:
            self.seen["dormant grants expired"] += bool(account.grants)
            account.grants = set()
        if account.is_member():
            self.seen["dormant grants returned"] += bool(account.grants) and account.dormant_since is not None
            account.dormant_since = None
        elif account.dormant_since is None:
            account.dormant_since = self.now
