// Finds text that a table cuts off.

/** Runs in the page. Only descriptions (.brief), tags with a tooltip and text for screen readers may be clipped. */
function findClipped() {
	const clips = (overflow, content, box) => ["hidden", "clip"].includes(overflow) && content > box + 1;
	const exempt = "thead, thead *, .brief, .chip[title], .away, input, select, svg, svg *";
	return [...document.querySelectorAll(`table, table :not(${exempt})`)]
		.filter(one => {
			const {overflowX, overflowY} = getComputedStyle(one);
			return clips(overflowX, one.scrollWidth, one.clientWidth) || clips(overflowY, one.scrollHeight, one.clientHeight);
		})
		.map(one => one.textContent.trim())
		.filter(Boolean);
}

/** Returns a fault for each text that a table of the page cuts off. @param {import("playwright-core").Page} page */
export async function clippedCells(page) {
	const texts = await page.evaluate(findClipped);
	return texts.map(text => `${page.url()} cuts off "${text}" at ${page.viewportSize().width}`);
}
