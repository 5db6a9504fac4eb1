// Runs programs of this directory in one browser. Each line of stdin is the JSON array [PROGRAM, FIXTURES]. The line
// "passed" ends a program's output, and a failure ends this process.
import {createInterface} from "node:readline";
import {browser, setFixtures} from "./client.mjs";

let runs = 0;
for await (const line of createInterface({input: process.stdin})) {
	const [program, fixtures] = JSON.parse(line);
	setFixtures(fixtures);
	await import(`./${program}.mjs?${++runs}`); // Node.js evaluates each URL only once
	console.log("passed");
}
await browser.close();
