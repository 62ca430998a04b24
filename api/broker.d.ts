export declare class KafkaBroker {
}
