// The modes of new files and directories, before the umask. They hold users' data, so other users get no access. The
// group keeps its access, because containers with arbitrary user ids, and Apache's servers under another user, need it.
export const fileMode = 0o640
export const directoryMode = 0o770
