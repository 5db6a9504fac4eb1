// The English texts of site/commands.js.
const texts = {
	copy: "Copy snippet",
	http: "Once per machine: allow plain HTTP",
	httpHow:
		"Add this setting to /etc/docker/daemon.json, and reload Docker. " +
		"In Docker Desktop, add it under Settings > Docker Engine.",
	privateCa: "Self-signed certificate or private CA? Do this first",
	privateCaHow:
		"Get the CA certificate from a site admin (deploy/up writes it to var/tls/ca.crt), and save it as ca.crt. " +
		"On Linux, then run:",
	loginCa: "On other systems, add it to the system's trusted certificates. packhouse login takes --ca ca.crt.",
	logIn: "Log in with a token as the password. ",
	withBrowser: "Or, with the packhouse client, log in through your browser: ",
	install: "Install the client",
};
