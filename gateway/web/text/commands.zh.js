// The Chinese texts of site/commands.js.
export const texts = {
	copy: "复制代码片段",
	http: "每台机器配置一次：允许明文 HTTP",
	httpHow:
		"将此设置添加到 /etc/docker/daemon.json，然后重新加载 Docker。" +
		"使用 Docker Desktop 时，请在 Settings > Docker Engine 中添加。",
	certificate: "证书错误？",
	logIn: "登录时，请将令牌用作密码。",
	withBrowser: "也可以使用 packhouse 客户端，通过浏览器登录：",
	install: "安装客户端",
};
