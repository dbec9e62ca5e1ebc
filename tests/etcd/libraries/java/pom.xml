<!-- Only fetches the library: Java runs Main.java from its source. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>paxledger</groupId>
  <artifactId>etcd-steps</artifactId>
  <version>0</version>
  <dependencies>
    <dependency>
      <groupId>io.etcd</groupId>
      <artifactId>jetcd-core</artifactId>
      <version>0.8.5</version>
    </dependency>
  </dependencies>
</project>
