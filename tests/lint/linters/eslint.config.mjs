// check_eslint.py copies this file next to the installed packages.
import js from "@eslint/js";
import globals from "globals";

// gateway/web/README.md explains which imports are inlined.
const requested = {regex: "(?<!^\\./core)\\.js$", message: "Omit .js, or the page needs another request."};
const shared = {regex: "/(core|components|forms|frame|redraw)$", message: "Import ./core.js, or the page gets a second copy."};
const restrict = (...patterns) => ({"no-restricted-imports": ["error", {patterns}]});

export default [
	js.configs.recommended,
	// Tests need the browser's globals too, for the functions that they evaluate in a page.
	{languageOptions: {globals: globals.browser}},
	{files: ["tests/**"], languageOptions: {globals: globals.node}},
	{files: ["gateway/web/**"], rules: restrict(requested, shared)},
	{files: ["gateway/web/site/{core,components,forms,frame,redraw}.js"], rules: restrict({regex: "\\.js$"})},
];
