// The Chinese texts of site/layer.js.
/** @type {Record<string, string>} */
export const faults = {
	not_tar: "该层不是 tar 归档，或使用了 gzip 和 zstd 以外的压缩格式。",
	damaged: "该层已损坏或不完整。",
	expansion: "该层解压后超过原大小的 100 倍，已停止读取。",
	window: "该层需要超过 32 MiB 的 zstd 窗口。",
	header: "该层包含过长的路径或 tar 头。",
	entries: "该层的条目超过 1,000,000 个。",
	not_stored: "本镜像仓库未存储其中的某一层。",
	blocked: "其中某一层属于已封禁的镜像。",
	too_many: "两个镜像的文件过多，无法比较。",
	foreign: "这是外部层。客户端从其他服务器下载它，本镜像仓库未存储该层。",
	incomplete: "文件不完整。该层已损坏或不完整，或者连接已中断。",
	interrupted: "连接已中断。请刷新页面重试。",
};
