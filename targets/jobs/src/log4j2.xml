<Configuration>
  <Appenders>
    <!-- Servers, drivers and tasks share the log of their node, which the run keeps. -->
    <File name="out" fileName="${env:NODE_LOG}"><PatternLayout pattern="%d{ISO8601} %p %c{1}: %m%n"/></File>
  </Appenders>
  <Loggers>
    <Logger name="org.apache.storm.shade" level="warn"/>
    <Root level="info"><AppenderRef ref="out"/></Root>
  </Loggers>
</Configuration>
