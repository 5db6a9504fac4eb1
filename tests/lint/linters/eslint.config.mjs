// check_eslint.py copies this file into the directory that it checks.
import js from "@eslint/js";
import globals from "globals";

export default [
	js.configs.recommended,
	// Tests need the browser's globals too, for the functions that they evaluate in a page.
	{languageOptions: {globals: globals.browser}},
	{files: ["tests/**"], languageOptions: {globals: globals.node}},
];
