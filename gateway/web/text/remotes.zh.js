// The Chinese texts of site/remotes.js.
export const texts = {
	add: {cache: "添加缓存", pull: "添加拉取规则", push: "添加推送规则"},
	none: "没有远程镜像仓库",
	noneWhy: "缓存在客户端请求时从另一个镜像仓库获取镜像。拉取规则从另一个镜像仓库复制选定的镜像，推送规则则将镜像复制过去。",
	needsOrganization: "缓存需要单独的组织",
	needsOrganizationWhy: "缓存中的软件包名称全部来自另一个镜像仓库，因此需要一个没有软件包和规则的组织。如果您已有这样的组织，请在其设置中添加缓存。",
	askAdmin: "否则，请让站点管理员创建一个。例如，以下命令会创建一个归您所有的 Docker Hub 缓存：",
};
