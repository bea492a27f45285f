// A NestJS application with Nest's own Kafka transport. See examples/nestjs/README.md.
import "reflect-metadata";
import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { ClientsModule } from "@nestjs/microservices";
import { BillingController } from "./billing.controller.js";
import { kafka } from "./kafka.js";
import { ShopController } from "./shop.controller.js";

@Module({
  imports: [ClientsModule.register([{ name: "KAFKA", ...kafka("shop") }])],
  controllers: [ShopController, BillingController],
})
class AppModule {}

async function main(): Promise<void> {
  const app = await NestFactory.create(AppModule);
  app.connectMicroservice(kafka("billing"));
  app.enableShutdownHooks();
  await app.listen(Number(process.env.PORT ?? 3000), "127.0.0.1");
  await app.startAllMicroservices();
  console.log(`listening on ${await app.getUrl()}`);
}

void main();
