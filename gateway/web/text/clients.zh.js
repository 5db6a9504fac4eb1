// The Chinese texts of site/clients.js.
import {words} from "./grammar";

export const texts = {
	title: "通过此缓存拉取",
	clients: words({name: "任意客户端", podman: "Podman、CRI-O", containerd: "containerd", dockerd: "Docker Engine"}),
	byName: (/** @type {string} */ source) => `将镜像名称中的 ${source} 替换为此缓存的地址。首次拉取时会保存镜像。`,
	unchangedNames: (/** @type {string} */ source) => `使用此文件后，${source} 的镜像名称无需修改。`,
	containerd: "它适用于所有已配置镜像源的镜像仓库。containerd 的 registry 设置 config_path 必须为 /etc/containerd/certs.d。",
	dockerd: "修改后请重启 Docker 守护进程。",
	replaceToken: "请将 TOKEN 替换为可以从此缓存拉取的令牌。",
	needsMirror: (/** @type {string} */ source) => `站点管理员必须先将此缓存设为 ${source} 的镜像源。`,
	needsServerName: "站点管理员必须先为镜像源设置服务器名称，即本镜像仓库的另一个主机名。该名称需要 DNS 记录，并包含在 TLS 证书中。",
	onlyAsMirror: (/** @type {string} */ source) => `仅当站点管理员已将此缓存设为 ${source} 的镜像源时，此配置才有效。`,
	otherMirror: (/** @type {string} */ host, /** @type {string | null} */ org) => `${host} 的镜像源${org ? `使用的是 ${org}，而不是` : "未使用"}此缓存。`,
	askServerName: "请将 SERVER_NAME 替换为镜像源的服务器名称。站点管理员可以查看或设置该名称。",
	privateCa: "如果本镜像仓库的证书由私有 CA 签发，请将 CA 证书安装为 ",
	containerdCa: "如果本镜像仓库的证书由私有 CA 签发，请将 CA 证书安装到最后一行所示的路径，并删除该行的 #。",
	fallback: "如果拉取策略拒绝某个镜像，此客户端会改从原始镜像仓库拉取。手册中的“Registry mirror”页面说明了如何避免。",
	needsPublic: "服务器名称只提供公开镜像，因此此缓存的默认可见性必须为公开。",
	manageMirrors: "管理镜像源",
};
