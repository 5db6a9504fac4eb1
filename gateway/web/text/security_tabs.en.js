// The English texts of site/security_tabs.js.
import {words} from "./grammar";

export const texts = {
	label: "Security views",
	views: words({overview: "Overview", vulnerabilities: "Vulnerabilities", images: "Images", violations: "Violations",
		pulls: "Pull records", policies: "Policies and signers", rules: "Pull policy", signers: "Signers", blocks: "Blocks"}),
};
