// The Chinese texts of site/commands.js.
const texts = {
	copy: "复制代码片段",
	http: "每台机器配置一次：允许明文 HTTP",
	httpHow:
		"将此设置添加到 /etc/docker/daemon.json，然后重新加载 Docker。" +
		"使用 Docker Desktop 时，请在 Settings > Docker Engine 中添加。",
	privateCa: "使用自签名证书或私有 CA？请先完成此步骤",
	privateCaHow: "向站点管理员索取 CA 证书（deploy/up 将其写入 var/tls/ca.crt），并保存为 ca.crt。然后在 Linux 上运行：",
	loginCa: "在其他系统上，请将其加入系统信任的证书。packhouse login 需要加上 --ca ca.crt。",
	logIn: "登录时，请将令牌用作密码。",
	withBrowser: "也可以使用 packhouse 客户端，通过浏览器登录：",
	install: "安装客户端",
};
