export declare class ByteReader {
}
export declare class ByteWriter {
}
