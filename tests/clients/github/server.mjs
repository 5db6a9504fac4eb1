// Runs the GitHub emulator on the loopback port and with the seed (JSON) in its arguments, until standard input ends.
import {createEmulator} from "emulate";

await createEmulator({service: "github", hostname: "127.0.0.1", port: Number(process.argv[2]), seed: JSON.parse(process.argv[3])});
console.log("ready");
process.stdin.on("end", () => process.exit()).resume();
