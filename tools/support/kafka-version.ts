/**
 * The release of Apache Kafka in the compatibility and differential tests. Launchers get it in the
 * variable of the same name, because their own default is the benchmark's.
 */
export const KAFKA_VERSION: string = process.env["KAFKA_VERSION"] ?? "4.4.0";
