// The bucket on /admin.
import {ago, badge, count, el, size} from "./core.js";
import {texts} from "../text/bucket";

/** @param {Api.Bucket} bucket */
export function bucketSection(bucket) {
	const {stale, error, mode, waiting_blobs, updated_at} = bucket;
	const row = (/** @type {string} */ name, /** @type {any[]} */ ...value) => [el("dt", null, name), el("dd", null, value)];
	const quiet = (/** @type {any[]} */ ...text) => [" ", el("span", {class: "quiet"}, text)];
	const layers = (/** @type {number} */ n, /** @type {number} */ bytes) => texts.layers(count(n), n, size(bytes));
	const oldest = new Date(Date.now() - 1000 * bucket.oldest_waiting_seconds).toISOString();
	return el(
		"section",
		{id: "bucket"},
		el("h2", null, texts.bucket),
		el(
			"dl",
			{class: "config"},
			row(texts.location, el("code", null, bucket.url)),
			row(
				texts.state,
				stale
					? [badge(texts.unknown, "warning", "warning"), updated_at && quiet(texts.lastReport, ago(updated_at))]
					: error === null
						? badge(texts.reachable, "good", "done")
						: [badge(bucket.reachable ? texts.error : texts.unreachable, "danger", "warning"), " ", el("bdi", null, error)],
			),
			row(texts.mode, el("code", null, mode), quiet(bucket.read_only ? texts.readOnly : texts.modes[mode])),
			updated_at && [
				row(texts.stored, layers(bucket.stored_blobs, bucket.stored_bytes)),
				row(texts.cold, layers(bucket.cold_blobs, bucket.cold_bytes)),
				mode !== "drain" &&
					row(texts.waiting, layers(waiting_blobs, bucket.waiting_bytes), waiting_blobs > 0 && quiet(texts.oldest, ago(oldest))),
				row(
					texts.hot,
					size(bucket.hot_bytes),
					(mode === "tier" || mode === "primary") && quiet(texts.limit(size(bucket.cache_size))),
					el("div", {class: "quiet"}, texts.hotOnly),
				),
				bucket.adopted_blobs > 0 && row(texts.adopted, count(bucket.adopted_blobs)),
				bucket.dead_objects > 0 && row(texts.dead, count(bucket.dead_objects)),
			],
		),
	);
}
