// The storage section of /admin: growth, the date on which the disks will be full, replicas, and the largest accounts.
import {quotaOf} from "./account_usage";
import {admin, unlessAuditor} from "./admin";
import {chartTile, tile} from "./chart";
import {badge, card, count, el, progressBar, showDialog, showToast, size, t, table} from "./core.js";
import {texts} from "../text/capacity";

/** The API's storage overview. @typedef {Required<Omit<Api.Storage, "bucket">> & Api.Storage} Storage */

const DAY = 86400000;
const PARTITIONS = 16384;
const SHORTEST_TREND = 7; // days
const LONGEST_TREND = 30;
const HORIZON = 3650;

/** Days on which no keeper ran repeat the previous value. @param {Storage["days"]} days */
function dailyPoints(days) {
	return days.flatMap(({day, used_bytes}, at) => {
		const first = Date.parse(day),
			length = at + 1 < days.length ? (Date.parse(days[at + 1].day) - first) / DAY : 1;
		return Array.from({length}, (_, n) => ({day: new Date(first + n * DAY).toISOString().slice(0, 10), value: used_bytes}));
	});
}

/**
 * Extrapolates the recent growth.
 * @param {Storage} storage @param {{value: number}[]} points
 * @returns {[when: string, reason: string, daysLeft?: number]}
 */
function forecast({used_bytes, usable_bytes, bucket}, points) {
	const span = Math.min(points.length - 1, LONGEST_TREND);
	if (usable_bytes === 0) return ["", ""];
	if (used_bytes >= usable_bytes) return [texts.now, "", 0];
	if (bucket && !bucket.stale && !bucket.read_only && bucket.error === null && ["tier", "primary"].includes(bucket.mode) && bucket.cache_size < usable_bytes)
		return [texts.notExpected, texts.evicted(size(bucket.cache_size))];
	if (span < SHORTEST_TREND) return ["", texts.tooFewDays(SHORTEST_TREND)];
	const rate = (points[points.length - 1].value - points[points.length - 1 - span].value) / span,
		left = (usable_bytes - used_bytes) / rate;
	if (rate <= 0) return [texts.notExpected, texts.noGrowth(span)];
	const reason = texts.growth(size(Math.ceil(rate)), span);
	if (left > HORIZON) return [texts.farAway, reason];
	return [new Date(Date.now() + left * DAY).toLocaleDateString(document.documentElement.lang, {dateStyle: "medium"}), reason, Math.ceil(left)];
}

/** Shows which purged data can be freed early, and frees it after a confirmation. */
async function reclaim() {
	const post = async (/** @type {object} */ body) => (await admin("manage/v1/storage/reclaim", {method: "POST", body})).data,
		date = (/** @type {string} */ time) => new Date(time).toLocaleString(document.documentElement.lang);
	const {layers, bytes, confirmation, ...preview} = await post({dry_run: true});
	const content = [
		layers > 0 ? texts.reclaimWarning(size(bytes), date(preview.backups_from), date(preview.backups_until)) : texts.reclaimNothing,
		layers > 0 && preview.last_backup_at && texts.lastBackup(date(preview.last_backup_at)),
		preview.lagging_standby && texts.reclaimStandby(preview.lagging_standby),
		(preview.more || preview.collecting) && texts.reclaimMore,
	].map(text => text && el("p", null, text));
	if (layers === 0) return showDialog(texts.reclaim, content, t.close, async () => undefined);
	const result = await showDialog(texts.reclaim, content, texts.reclaim, () => post({confirmation}), {danger: true});
	showToast(texts.reclaimed(size(result.bytes)));
}

/** @param {Storage} storage @param {{value: number}[]} points */
function capacityTile(storage, points) {
	const {used_bytes, usable_bytes, fullest} = storage,
		[when, reason, left = Infinity] = forecast(storage, points),
		tone = left <= 7 ? "danger" : left <= 30 || fullest >= 85 ? "warning" : "";
	return tile(
		texts.capacity,
		usable_bytes > 0 ? `${Math.floor((100 * used_bytes) / usable_bytes)}%` : texts.unknown,
		"#disks",
		left > 0 && left <= 90 && el("div", null, badge(texts.daysLeft(left), tone, "clock")),
		progressBar(texts.capacity, used_bytes, Math.max(1, usable_bytes), tone),
		el("p", null, texts.used(size(used_bytes), size(usable_bytes), fullest)),
		when && el("p", null, texts.full, el("strong", null, when)),
		reason && el("p", {class: "quiet"}, reason),
	);
}

/** Layers are spread evenly over the partitions. @param {Storage} storage @param {Set<string>} codes of the problems */
function replicaTile({replicas, copies_short, lost_blobs, bucket, moves}, codes) {
	// Without heartbeats, all disks appear unreachable although they may be serving.
	if (codes.has("keeper_down") || codes.has("database_write_failed") || replicas === 0)
		return tile(texts.replicas, texts.unknown, "#disks");
	const short = Object.entries(copies_short).filter(([, parts]) => parts > 0),
		complete = lost_blobs > 0 ? texts.allButLost : bucket?.cold_blobs ? texts.allOnDisks : texts.all;
	const shortage = (/** @type {[string, number]} */ [left, parts]) =>
		parts === PARTITIONS ? texts.allShort(left, replicas) : texts.someShort(Math.min(99, Math.ceil((100 * parts) / PARTITIONS)), left, replicas);
	const obstacle = codes.has("rebalancing_paused")
		? texts.movesPaused
		: moves.why_not && [texts.movesBlocked, el("bdi", {lang: "en"}, moves.why_not)];
	return tile(
		texts.replicas,
		`${short[0]?.[0] ?? replicas} / ${replicas}`,
		"#disks",
		codes.has("disks_shared") && el("div", null, badge(texts.shared, "warning", "warning")),
		short.length > 0 ? short.map(one => el("p", {class: "soon"}, shortage(one))) : el("p", null, complete(replicas)),
		moves.under_way + moves.left > 0 && el("p", {class: "quiet"}, texts.moves(count(moves.to_copy)), " ", obstacle),
	);
}

/** @param {Api.AccountUsage[]} accounts largest first */
function accountBars(accounts) {
	const row = (/** @type {Api.AccountUsage} */ account) => {
		const {login, type, size: bytes, quota_size: limit, quota_warn_size: warn} = account,
			used = account.quota_used ?? 0,
			tone = used >= (limit ?? 0) ? "danger" : used >= (warn ?? (limit ?? 0) * 0.9) ? "warning" : "",
			href = type === "User" ? `/admin/users?q=${login}` : `/organizations/${login}/settings/storage`;
		return el(
			"tr",
			null,
			el("td", {class: "wraps"}, el("a", {class: "name", href}, login)),
			el("td", {class: "number"}, size(bytes)),
			el("td", {"data-label": texts.quota}, quotaOf(account)),
			el("td", {class: "wide"}, limit !== null && progressBar(`${texts.quota}: ${login}`, used, limit || 1, tone)),
		);
	};
	const rows = accounts.filter(account => account.size > 0).map(row),
		links = [el("a", {href: "/admin/organizations?sort=size"}, texts.organizations), el("a", {href: "/admin/users?sort=size"}, texts.users)];
	return rows.length > 0 && card(texts.largest, table([t.name, [texts.title, "number"], texts.quota, ""], rows, {class: "rows bars"}), links);
}

/** @param {Storage} storage @param {Api.Status} status */
export function storageSection(storage, {problems}) {
	const points = dailyPoints(storage.days);
	return el(
		"section",
		{id: "storage"},
		el("h2", null, texts.title),
		el(
			"div",
			{class: "tiles"},
			points.length > 1 ? chartTile(texts.stored, points, {format: size, area: true}) : tile(texts.stored, size(storage.used_bytes)),
			capacityTile(storage, points),
			replicaTile(storage, new Set(problems.map(problem => problem.code))),
		),
		el("p", null, unlessAuditor(el("button", {type: "button", click: reclaim}, texts.reclaim))),
		accountBars(storage.accounts),
	);
}
