// Runs inside the browser. It presses every button of a page, and submits every form and dialog that appears with empty,
// padded and wrong values, and with its requests cut. Each failure must show a message in plain words.
//
// The page never sees a change succeed. The server checks the request in a dry run; if it accepts it, or has no dry run
// for it, the request is cut. The data therefore stays as it is, and the server contacts no address from a form.

/** An init script. It defines window.probePage(). */
export function installProbe() {
	const RAW = new RegExp([
		/\w\[\d+\]|\{"|^[a-z_.]+: |\b[a-z]+_[a-z_]+:? (must|is|was)\b|Validation Failed|no such path|no route matches/,
		/TypeError|SyntaxError|undefined|\[object|NaN|is not (a function|iterable)|Failed to fetch|Unexpected token|Expected /,
	].map(one => one.source).join("|"));
	const ENGLISH = /\b(must|is not|cannot|was not|does not)\b/;
	const MESSAGES = ".wrong, [role=alert], .live, .note.warning, .note.danger";
	const FIELDS = ":is(input, textarea):read-write";
	const WRONG = ["/Wrong value?", "..", "支付/*", "-1", "x".repeat(300), "[", "a, b%"];
	const READS = /^(effect\/|dry-run|markdown)|\/(preview|check|two-factor-secret)\b|dry_run(=|":)true/;
	// These have no dry run, and what they create disturbs nothing.
	const HARMLESS = /^POST (session$|.*(tokens|invitations|scanners|device-login)$)/;

	const {fetch, setTimeout} = window;
	const faults = [], forms = [], seen = new Set();
	let armed = false, cutAll = false, pending = 0, sent = [], failures = 0, reopen = false, t, values, seed;

	// Suggestions and polls would mix their requests with those of the action under test.
	window.setTimeout = (work, wait, ...more) => (wait >= 100 ? 0 : setTimeout(work, wait, ...more));
	window.navigation.addEventListener("navigate", event => {
		if (!armed || event.destination.sameDocument) return;
		sent.push(decodeURIComponent(event.destination.url.replaceAll("+", " ")));
		event.preventDefault();
	});

	const isForeign = text => /:\/\/\w/.test(text.replaceAll(location.origin, ""));

	/** The server's refusal of a change, or null. */
	async function refusalOf(path, options) {
		const {method, body} = options;
		if (path.startsWith("admin/github")) return null;
		if (HARMLESS.test(`${method} ${path}`)) return fetch(`/api/v3/${path}`, options);
		for (const prefix of ["dry-run", "effect"]) {
			const response = await fetch(`/api/v3/${prefix}/${path}`, options);
			if (response.status !== 400) return response;
		}
		const requests = [{method, path, body: body && JSON.parse(body)}];
		const response = await fetch("/api/v3/dry-runs", {method: "POST", body: JSON.stringify({requests})});
		const {status, error} = (await response.json()).results?.[0] ?? {};
		return status > 400 ? Response.json(error, {status}) : null;
	}

	async function respond(address, options = {}) {
		const path = String(address).replace("/api/v3/", ""),
			reads = (options.method ?? "GET") === "GET" || READS.test(`${path} ${options.body}`),
			cut = cutAll || isForeign(options.body ?? "");
		sent.push(`${decodeURIComponent(path)} ${options.body?.replace(/"\w*(password|secret)":"[^"]*"/g, "")}`);
		const response = cut ? null : await (reads ? fetch(address, options) : refusalOf(path, options));
		if (response && (reads || !response.ok)) {
			// A page may look something up that need not exist.
			if (!response.ok && (!reads || response.status === 422) && !path.startsWith("effect/")) failures++;
			const text = await response.clone().text();
			return Object.assign(response, {text: async () => text});
		}
		failures++;
		throw new TypeError("Failed to fetch");
	}

	window.fetch = (address, options) => {
		if (!armed) return fetch(address, options);
		pending++;
		return respond(address, options).finally(() => pending--);
	};

	const pause = () => new Promise(resolve => setTimeout(resolve, 3));

	async function idle() {
		for (let calm = 0; calm < 3; calm = pending > 0 ? 0 : calm + 1) await pause();
	}

	/** Loads the modules that a script imports on demand, because idle() cannot see their requests. */
	async function preloadImports(address) {
		if (!isNew(address)) return;
		const link = Object.assign(document.createElement("link"), {rel: "modulepreload", href: address});
		await new Promise(resolve => document.head.append(Object.assign(link, {onload: resolve, onerror: resolve})));
		for (const [, name] of (await (await fetch(address)).text()).matchAll(/import\("(\.\/\w+\.js)"\)/g))
			await preloadImports(new URL(name, address).href);
	}

	const isNew = key => !seen.has(key) && Boolean(seen.add(key));
	const all = (selector, scope = document) => [...scope.querySelectorAll(selector)];
	const topDialog = () => all("dialog[open]").at(-1);
	const nameOf = control => control.id || control.name || control.dataset.field || control.ariaLabel;
	const fieldsOf = form => all(FIELDS, form).filter(one => one.checkVisibility());

	/** Runs an action, and checks the messages that it causes. */
	async function attempt(label, action, {cut = false, mustFail = false} = {}) {
		const old = new Set(all(MESSAGES).map(one => one.lastChild));
		const shown = () => all(MESSAGES, topDialog())
			.filter(one => !old.has(one.lastChild) && one.checkVisibility() && one.innerText.trim() !== "")
			.map(one => one.innerText.trim());
		[cutAll, sent, failures] = [cut, [], 0];
		action();
		await idle();
		const failed = mustFail || failures > 0;
		for (let tries = 0; failed && shown().length === 0 && tries < 500; tries++) await idle();
		cutAll = false;
		if (failed && shown().length === 0) faults.push(`${label}: no message after ${sent.join(", ").slice(0, 200)}`);
		for (const text of shown()) {
			const foreign = document.documentElement.lang === "zh" && (ENGLISH.test(text) || !/\p{sc=Han}/u.test(text));
			if ((RAW.test(text) || foreign) && isNew(text)) faults.push(`${label}: ${text.slice(0, 300)}`);
		}
	}

	function type(control, value) {
		if (/number|date/.test(control.type)) value = value.trim(); // nobody can type a space there
		if (control.value === value) return;
		control.value = value;
		control.dispatchEvent(new InputEvent("input", {bubbles: true}));
	}

	/** A value that the field probably accepts, so that the form gets as far as its request. */
	function plausible(control) {
		const [before, after] = t.typeName("\0").split("\0"),
			label = control.labels[0]?.textContent ?? "",
			name = nameOf(control) ?? "";
		if (control.type === "password") return "correct horse battery";
		if (name === "confirm") return label.slice(before.length, label.length - after.length);
		if (control.type === "url" || /url|issuer/.test(name)) return location.origin;
		const guesses = [
			[/public_key/, values.key], [/images|digest|subject/, values.digest], [/login|user|member/, values.member],
			[/team/, "back-end"], [/repo|project/, "acme/shop"], [/package|target/, "acme/app"], [/root|claims/, "{}"],
		];
		const guess = {number: "1", email: "ada@example.org", date: "2100-01-01"}[control.type];
		return guess ?? guesses.find(([pattern]) => pattern.test(name))?.[1] ?? (/id$/.test(name) ? "1" : "sample");
	}

	function wrongValue(control) {
		seed = (seed * 48271 + 11) % 2147483647;
		const byType = {number: ["-1", "1e12", "0.5"], date: ["2001-01-01", "9999-12-31"], url: ["wrong", "ftp://?"]};
		const choices = control.type === "datetime-local" ? ["2001-01-01T00:00"] : (byType[control.type] ?? WRONG);
		return choices[seed % choices.length].slice(0, control.maxLength > 0 ? control.maxLength : undefined);
	}

	async function probeForm(form, title) {
		const dialog = topDialog(), good = new Map(), steps = seen.size;
		const isOpen = () => form.isConnected && dialog?.open !== false;
		const goodValue = control => good.get(control) ?? "";
		let chosen = [];
		const learn = () => {
			chosen = all("[type=radio]:checked", form);
			const fresh = fieldsOf(form).filter(one => !good.has(one));
			for (const one of fresh)
				good.set(one, isForeign(one.value) ? location.origin : one.value || (one.required ? plausible(one) : ""));
			return fresh;
		};
		const submit = async (label, valueOf, options) => {
			if (!isOpen() || !isNew(`${title}, ${label}`)) return;
			// Typing may have selected a radio button, whose error would hide those of later steps.
			for (const control of fieldsOf(form)) type(control, goodValue(control));
			for (const radio of chosen) radio.click();
			for (const control of fieldsOf(form)) type(control, valueOf(control));
			await idle();
			const button = form.querySelector("[type=submit]") ?? undefined;
			if (!button?.disabled) await attempt(`${title}, ${label}`, () => form.requestSubmit(button), options);
			if (label === "padded" && sent.some(text => /["=/] {3}\S|\S {3}(["&/]|$)/.test(text)))
				faults.push(`${title} sent padding: ${sent}`);
			await exploreDialogsOver(dialog);
		};
		const submitWrong = async controls => {
			for (const control of controls)
				await submit(`wrong ${nameOf(control)}`, one => (one === control ? wrongValue(one) : goodValue(one)));
		};
		const fields = learn(),
			mustFail = fields.some(one => one.required && one.type !== "password");
		all("[type=radio][required]", form)[0]?.click();
		if (fields.length > 0) {
			await submit("empty", () => "", {mustFail});
			await submit("spaces", () => "   ", {mustFail});
			const padded = one =>
				goodValue(one) && (one.matches("[type=password], [data-verbatim]") ? goodValue(one) : `   ${goodValue(one)}   `);
			await submit("padded", padded, {cut: true});
			await submitWrong(fields);
		}
		await explore(form);
		// The second submission confirms the effect that the first one shows.
		for (const label of ["valid", "confirmed"]) await submit(label, goodValue);
		await submit("cut", goodValue, {cut: true});
		// A choice may reveal more fields.
		for (const option of all("[type=radio], [type=checkbox], option", form)) {
			const select = option.closest("select");
			if (!isOpen() || (option.matches("option") && (!select || option.index > 4))) continue;
			if (select) option.selected = true;
			else option.click();
			for (const name of ["input", "change"]) select?.dispatchEvent(new Event(name, {bubbles: true}));
			await submitWrong(learn());
		}
		// A dialog closes if it accepts the values by itself. It is opened again for the remaining steps.
		if (dialog && !isOpen() && seen.size > steps) reopen = seen.delete(title);
		else forms.push(title);
	}

	/** Probes and closes the dialogs that an action has opened. */
	async function exploreDialogsOver(below) {
		for (let dialog = topDialog(); dialog && dialog !== below && below?.open !== false; dialog = topDialog()) {
			await explore(dialog);
			dialog.close();
			while (dialog.isConnected) await pause();
			await idle();
		}
	}

	/** Tries each form and control in the scope once, including those that appear meanwhile. */
	async function explore(scope) {
		const dialog = topDialog();
		const headingOf = one => one.closest("dialog, section, main")?.querySelector("h1, h2")?.textContent;
		const titleOf = form =>
			`${dialog ? "Dialog" : location.pathname} ${headingOf(form)} (${all(FIELDS, form).map(nameOf)})`;
		const labelOf = one => `${headingOf(one)} > ${one.ariaLabel ?? one.textContent}`;
		const controls = scope.matches("form")
			? "button[type=button]:enabled:not(.copy, .actions > *)"
			: ":is(button:not(.copy), select, [type=checkbox], [type=radio]):enabled:not(form *)";
		while (scope.isConnected && dialog?.open !== false) {
			for (const details of all("details:not([open])", scope)) details.open = true;
			const form = all("form", scope).find(one => one.checkVisibility() && isNew(titleOf(one)));
			if (form) {
				await probeForm(form, titleOf(form));
				continue;
			}
			const control = all(controls, scope).find(one => one.checkVisibility() && isNew(labelOf(one).replace(/\d+/g, "")));
			if (!control) return;
			const use = () => {
				if (!control.matches("select")) return control.click();
				control.selectedIndex = (control.selectedIndex + 1) % control.length;
				return control.dispatchEvent(new Event("change", {bubbles: true}));
			};
			await attempt(labelOf(control), use);
			const requests = sent.length;
			await exploreDialogsOver(dialog);
			while (reopen && control.isConnected) {
				reopen = false;
				await attempt(labelOf(control), use);
				await exploreDialogsOver(dialog);
			}
			if (requests > 0 && control.isConnected) await attempt(`${labelOf(control)}, cut`, use, {cut: true});
			await exploreDialogsOver(dialog);
		}
	}

	window.probePage = async (givenValues, givenSeed, done) => {
		for (const title of done) seen.add(title);
		const script = document.querySelector("script[type=module]").src,
			core = new URL("core.js", script).href,
			main = document.querySelector("main");
		values = givenValues;
		seed = [...location.href.slice(location.origin.length)].reduce((sum, one) => sum + one.charCodeAt(0), givenSeed);
		({t} = await import(core));
		if (main.querySelector(":scope > .failed") || main.querySelector("h1")?.textContent === t.nothingHere)
			faults.push(main.innerText);
		for (const address of [core, ...all("script[type=module]").map(one => one.src)]) await preloadImports(address);
		const links = all("a[href]", main).filter(one => one.pathname === location.pathname && one.search).map(one => one.href);
		armed = true;
		await explore(main);
		return {faults, forms, links};
	};
}
