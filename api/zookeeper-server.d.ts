export declare class ZooKeeperServer {
}
