// The English texts of site/clients.js.
import {words} from "./grammar";

export const texts = {
	title: "Pull through this cache",
	clients: words({name: "Any client", podman: "Podman, CRI-O", containerd: "containerd", dockerd: "Docker Engine"}),
	byName: (/** @type {string} */ source) => `Replace ${source} in the image name with the address of this cache. The first pull stores the image.`,
	unchangedNames: (/** @type {string} */ source) => `This file lets you pull images from ${source} through the cache under their original names.`,
	containerd: " It applies to all mirrored registries. In the registry section of containerd's config.toml, set config_path to /etc/containerd/certs.d.",
	dockerd: " Restart the Docker daemon after you change it.",
	replaceToken: "Replace TOKEN with a token that can pull from this cache. ",
	needsMirror: (/** @type {string} */ source) => `A site admin must first make this cache the mirror of ${source}.`,
	needsServerName: "A site admin must first give the mirror a server name: a second host name of this registry, with a DNS record and an entry in the TLS certificate.",
	onlyAsMirror: (/** @type {string} */ source) => `This works only if a site admin has made this cache the mirror of ${source}.`,
	otherMirror: (/** @type {string} */ host, /** @type {string | null} */ org) => `The mirror of ${host} ${org ? `uses ${org} instead of` : "does not use"} this cache.`,
	askServerName: "Replace SERVER_NAME with the server name of the mirror, which a site admin can look up or set.",
	privateCa: "If this registry's certificate comes from a private CA, install the CA certificate as ",
	containerdCa: "If this registry's certificate comes from a private CA, uncomment the ca line in hosts.toml and install the CA certificate at that path.",
	fallback: "If a pull policy refuses an image, this client pulls it from the original registry. The manual page \"Registry mirror\" shows how to prevent that.",
	needsPublic: "A server name serves only public images, so the default visibility of this cache must be public.",
	manageMirrors: "Manage mirrors",
};
